// The part of the cluster's metadata that a broker needs.
import type {MetadataRecord} from './schema.ts';

export interface Broker {
  readonly epoch: string;
  readonly address: string;
  readonly isActive: boolean;
}

export interface Partition {
  /** TOPIC_ID/INDEX, with the id as a UUID */
  readonly key: string;
  readonly topicId: string;
  readonly index: number;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  readonly leader: number;
  readonly leaderEpoch: number;
  readonly partitionEpoch: number;
  readonly isRecovering: boolean;
}

const MIN_ISR = 'min.insync.replicas';
const CLUSTER_DEFAULT = '';  // no topic has this name

function uuidOf(bytes: Buffer): string {
  return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

function known<Value>(value: Value | undefined, name: string): Value {
  if (value === undefined) throw new Error(`the record changes the unknown ${name}`);
  return value;
}

export class Metadata {
  readonly brokers: Map<number, Broker>;
  readonly partitions: Map<string, Partition>;
  readonly topicIds: Map<string, string>;
  readonly #topicNames: Map<string, string>;
  readonly #minIsrs: Map<string, number>;

  /** Creates an empty state, or a copy of `other`. */
  constructor(other?: Metadata) {
    this.brokers = new Map(other?.brokers);
    this.partitions = new Map(other?.partitions);
    this.topicIds = new Map(other?.topicIds);
    this.#topicNames = new Map(other && other.#topicNames);
    this.#minIsrs = new Map(other && other.#minIsrs);
  }

  minIsr(partition: Partition): number {
    const ofTopic = this.#minIsrs.get(this.#topicNames.get(partition.topicId)!);
    return Math.min(ofTopic ?? this.#minIsrs.get(CLUSTER_DEFAULT) ?? 1, partition.replicas.length);
  }

  /** Applies one record, or throws if it cannot. */
  apply(record: MetadataRecord): void {
    if (!record.record) throw new Error('the record has a type that this broker\'s schema lacks');
    this.#applyToBrokers(record);
    this.#applyToTopics(record);
    this.#applyToPartitions(record);
    this.#applyToConfigs(record);
  }

  #applyToBrokers({registerBroker: added, brokerRegistrationChange: change, unregisterBroker}: MetadataRecord): void {
    if (added) {
      const [endpoint] = added.endpoints;
      const host = endpoint?.host.includes(':') ? `[${endpoint.host}]` : endpoint?.host;
      const isActive = !added.fenced && !added.inControlledShutdown;
      this.brokers.set(added.brokerId, {epoch: added.brokerEpoch, address: `${host}:${endpoint?.port}`, isActive});
    } else if (change) {
      const broker = known(this.brokers.get(change.brokerId), `broker ${change.brokerId}`);
      this.brokers.set(change.brokerId, {...broker, isActive: !change.fenced && !change.inControlledShutdown});
    } else if (unregisterBroker) {
      this.brokers.delete(unregisterBroker.brokerId);
    }
  }

  #applyToTopics({topic, removeTopic}: MetadataRecord): void {
    if (topic) {
      this.topicIds.set(topic.name, uuidOf(topic.topicId));
      this.#topicNames.set(uuidOf(topic.topicId), topic.name);
    } else if (removeTopic) {
      const topicId = uuidOf(removeTopic.topicId);
      this.topicIds.delete(removeTopic.name);
      this.#topicNames.delete(topicId);
      this.#minIsrs.delete(removeTopic.name);
      for (const partition of this.partitions.values()) {
        if (partition.topicId === topicId) this.partitions.delete(partition.key);
      }
    }
  }

  #applyToPartitions({partition, partitionChange}: MetadataRecord): void {
    const values = partition ?? partitionChange;
    if (!values) return;
    const {partitionIndex: index, isr, leader, leaderEpoch, partitionEpoch} = values;
    const topicId = uuidOf(values.topicId);
    const key = `${topicId}/${index}`;
    const {replicas} = values.replicas.length ? values : known(this.partitions.get(key), `partition ${key}`);
    const isRecovering = values.leaderRecoveryState === 'LEADER_RECOVERY_STATE_RECOVERING';
    this.partitions.set(key, {key, topicId, index, replicas, isr, leader, leaderEpoch, partitionEpoch, isRecovering});
  }

  #applyToConfigs({config, removeConfig}: MetadataRecord): void {
    const changed = config ?? removeConfig;
    if (changed?.name !== MIN_ISR) return;
    const isDefault = changed.resourceType === 'CONFIG_RESOURCE_TYPE_BROKER' && !changed.resourceName;
    if (!isDefault && changed.resourceType !== 'CONFIG_RESOURCE_TYPE_TOPIC') return;
    if (config) this.#minIsrs.set(config.resourceName, Number(config.value));
    else this.#minIsrs.delete(changed.resourceName);
  }
}
