"""Browse, search and edit znodes.

`children_topic`, `znode_topic`, `changes_topic` and `search` compute the topics of the Znodes page, and `acl_recheck`
keeps them from showing data that has become unreadable. `commands` writes single znodes, and `write_outcome` resolves
writes whose reply was lost. `subtree_reader` and `batch_writes` serve subtree jobs, such as copy and recursive delete.
"""
