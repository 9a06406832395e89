// Loads Kvorum's schema from this clone. `npm run types` generates its types, which only the type check needs.
import {join} from 'node:path';
import {loadSync, type MessageTypeDefinition} from '@grpc/proto-loader';
import type {BrokerServiceDefinition} from './build/kvorum/v1/BrokerService.ts';
import type {EntryServiceDefinition} from './build/kvorum/v1/EntryService.ts';
import type {MetadataServiceDefinition} from './build/kvorum/v1/MetadataService.ts';
import type {MetadataStreamServiceDefinition} from './build/kvorum/v1/MetadataStreamService.ts';
import type {TopicServiceDefinition} from './build/kvorum/v1/TopicService.ts';

export type {Commit__Output as Commit} from './build/kvorum/v1/Commit.ts';
export type {MetadataRecord__Output as MetadataRecord} from './build/kvorum/v1/MetadataRecord.ts';
export type {MetadataUpdate__Output as MetadataUpdate} from './build/kvorum/v1/MetadataUpdate.ts';
export type {Position__Output as Position} from './build/kvorum/v1/Position.ts';
export type {ResponseHeader__Output as ResponseHeader} from './build/kvorum/v1/ResponseHeader.ts';

// 64-bit integers are strings, because a generation does not fit into a JavaScript number.
const schema: Record<string, unknown> = loadSync(
  ['kvorum/v1/metadata.proto', 'kvorum/v1/stream.proto', 'google/rpc/status.proto', 'google/rpc/error_details.proto'],
  {includeDirs: [join(import.meta.dirname, '../../../protos')],
   longs: String, enums: String, defaults: true, oneofs: true});

export const BrokerService = schema['kvorum.v1.BrokerService'] as BrokerServiceDefinition;
export const EntryService = schema['kvorum.v1.EntryService'] as EntryServiceDefinition;
export const MetadataService = schema['kvorum.v1.MetadataService'] as MetadataServiceDefinition;
export const MetadataStreamService = schema['kvorum.v1.MetadataStreamService'] as MetadataStreamServiceDefinition;
export const TopicService = schema['kvorum.v1.TopicService'] as TopicServiceDefinition;

export const Status = schema['google.rpc.Status'] as
  MessageTypeDefinition<object, {details: {type_url: string, value: Buffer}[]}>;
export const ErrorInfo = schema['google.rpc.ErrorInfo'] as
  MessageTypeDefinition<object, {reason: string, metadata: Record<string, string>}>;
