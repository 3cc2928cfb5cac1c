import CairnKit

extension PublicAnchorFeature: PublicAnchorVerifier {
    package static func check(
        verified file: [UInt8], rpc: String, contract: String, confirmations: UInt64?
    ) async throws -> String {
        let proof = try ProofFile.read(ChannelProofFile(file)?.anchorProof ?? file)
        let endpoint = try EVMEndpoint(rpc, confirmations: confirmations)
        let client = EVMClient(endpoint: endpoint, http: OutsideClient())
        do {
            let finding = try await check(proof, EVMAddress(contract), client)
            await client.http.shutdown()
            return finding
        } catch {
            await client.http.shutdown()
            guard let error = error as? NodeError else { throw error }
            throw CommandFailure(
                error.code == .badRequest ? .usage : .server, error.code.rawValue, error.message,
                hint: error.hint ?? "")
        }
    }

    /// An anchor covers a proof if it has all the leaves that the proof is about, and the proof's
    /// log equals or extends it. The log begins with the genesis, so its root binds the network.
    private static func check(_ proof: WireProof, _ address: EVMAddress, _ client: EVMClient)
        async throws -> String
    {
        let chain: UInt64 = try await client.number("eth_chainId")
        let block = try await client.block()
        let final = try await client.finality(below: block)
        guard let contract = try await AnchorContract(address, at: block, client) else {
            throw CommandFailure(
                .checkFailed, "anchor-unknown",
                "\(address) is not an anchor contract on chain \(chain)",
                hint: "ask the member for the chain and contract in `cairn anchor status`")
        }
        let checkpoint = try Checkpoint(note: String(decoding: proof.checkpoint, as: UTF8.self))
        let since = proof.since.path.compactMap { Digest($0) }
        var finding: String?
        for (size, path) in [(checkpoint.size, []), (proof.since.size, since)] {
            guard let anchor = try await contract.anchor(size: size),
                final.covers(seconds: anchor.seconds)
            else { continue }
            guard
                LogConsistency.holds(
                    oldSize: size, oldRoot: anchor.root, newSize: checkpoint.size,
                    newRoot: checkpoint.root, path: path)
            else {
                throw CommandFailure(
                    .checkFailed, "anchor-mismatch",
                    "the proof's log does not extend the anchored checkpoint of \(size) leaves",
                    hint: "if the contract is this network's, keep the proof as evidence")
            }
            guard max(proof.seal.leaf, proof.state.seal.leaf) < size else { continue }
            let time = Instant.format(Int64(anchor.seconds) * 1_000)
            finding = "\(size) leaves, on chain \(chain) since \(time)"
        }
        if let finding { return finding }
        throw CommandFailure(
            .checkFailed, "not-anchored",
            "the proof is valid, but leads to no anchor that covers it",
            hint:
                "the newest anchor has \(try await contract.size()) leaves; once a final "
                + "one covers "
                + "the record, request the proof again with `cairn proof --since LEAVES`. "
                + "A node that refuses is behind, or has lost anchored blocks")
    }
}
