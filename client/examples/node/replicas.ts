// Starts and stops a Leader or a Follower for each partition, as the metadata says.
import type {Controllers} from './controllers.ts';
import {Follower} from './follower.ts';
import {Leader} from './leader.ts';
import type {Metadata} from './metadata.ts';
import type {Context} from './replication.ts';
import type {Storage} from './storage.ts';
import type {MetadataStream} from './stream.ts';
import {log} from './util.ts';

export class Replicas {
  /** Is undefined while the metadata lacks this process's registration. */
  context: Context | undefined;
  readonly #roles = new Map<string, Leader | Follower>();
  readonly #broker: Pick<Context, 'brokerId' | 'controllers' | 'storage'>;

  constructor(brokerId: number, controllers: Controllers, storage: Storage) {
    this.#broker = {brokerId, controllers, storage};
  }

  leader(key: string): Leader | undefined {
    const role = this.#roles.get(key);
    return role instanceof Leader ? role : undefined;
  }

  /** Puts the stream's metadata into effect before it returns. */
  update({metadata, position}: MetadataStream, brokerEpoch: string | undefined): void {
    const {brokerId} = this.#broker;
    const isRegistered = position && brokerEpoch && metadata.brokers.get(brokerId)?.epoch === brokerEpoch;
    if (!isRegistered || this.context?.brokerEpoch !== brokerEpoch || this.context.generation !== position.generation) {
      for (const role of this.#roles.values()) role.close();
      this.#roles.clear();
      this.context = undefined;
    }
    if (!isRegistered) return;
    this.context ??= {...this.#broker, brokerEpoch, generation: position.generation, metadata};
    this.context.metadata = metadata;

    for (const [key, role] of this.#roles) {
      const partition = metadata.partitions.get(key);
      const {leader, leaderEpoch} = role.partition;
      const isSame = partition?.leaderEpoch === leaderEpoch && partition.leader === leader;
      if (!isSame || !partition.replicas.includes(brokerId)) {
        role.close();
        this.#roles.delete(key);
      } else if (role instanceof Leader) {
        role.update(partition);
      }
    }
    for (const [key, partition] of metadata.partitions) {
      if (this.#roles.has(key) || partition.leader < 0 || !partition.replicas.includes(brokerId)) continue;
      log(`broker ${partition.leader} leads ${key} in epoch ${partition.leaderEpoch}`);
      this.#roles.set(key, new (partition.leader === brokerId ? Leader : Follower)(this.context, partition));
    }
  }

  /** Deletes the replicas that a commit has removed. A snapshot deletes none, because it can be from a backup. */
  deleteRemoved(before: Metadata, after: Metadata): void {
    const {brokerId, storage} = this.#broker;
    for (const [key, {replicas}] of before.partitions) {
      if (!replicas.includes(brokerId) || after.partitions.get(key)?.replicas.includes(brokerId)) continue;
      log(`deleting ${key}`);
      storage.truncate(key, 0);
    }
  }
}
