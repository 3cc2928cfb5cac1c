package import NodeSupport

extension DataDirectory {
    /// Refuses to draw new keys in a directory without a genesis file, but where nothing was ever
    /// committed in it: the old ones alone open what is there.
    package func requireNothingCommitted() throws {
        guard FileSystem.exists(chain),
            try !FileSystem.names(in: chain).isEmpty
        else { return }
        throw NodeError(
            .damaged, "\(genesis) is missing, but there is a chain",
            hint: "restore the genesis file from another member or a backup")
    }
}
