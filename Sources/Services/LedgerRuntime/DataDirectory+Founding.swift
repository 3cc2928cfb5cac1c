package import NodeSupport

extension DataDirectory {
    /// Refuses to generate new keys in a directory that has a chain but no genesis file, since only
    /// the old keys open its data.
    package func requireNothingCommitted() throws {
        guard FileSystem.exists(chain),
            try !FileSystem.names(in: chain).isEmpty
        else { return }
        throw NodeError(
            .damaged, "\(genesis) is missing, but there is a chain",
            hint: "restore the genesis file from another member or a backup")
    }
}
