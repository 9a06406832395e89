kvorum_library(kvorum_node DEPS kvorum_raft kvorum_controller kvorum_publish kvorum_storage
               kvorum_client_headers)
