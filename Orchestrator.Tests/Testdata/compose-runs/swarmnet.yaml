x-swarmnet-semantics: compose
