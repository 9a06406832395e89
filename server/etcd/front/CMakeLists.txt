find_library(CRYPT_LIBRARY crypt REQUIRED)  # libxcrypt, for the bcrypt hashes of etcd's users
kvorum_library(kvorum_etcd_front DEPS kvorum_etcd_api kvorum_etcd_snapshot_file kvorum_publish kvorum_scram
                                      ${CRYPT_LIBRARY})
