package import CairnKit
import FoundationEssentials

/// Certificates of erasures, and answers to those who check one.
package struct ErasureCertificates: Sendable {
    let eraser: Eraser
    let proofs: ProofMaker
    let timestamps: Timestamps

    /// How long an erasure and the state that shows it are waited for.
    private static let patience = Duration.seconds(10)
    private static let poll = Duration.milliseconds(20)

    /// The certificate of an erasure that is done; one that is under way is waited for.
    ///
    /// Where a timestamp authority is asked, a certificate has its stamp as soon as there is one.
    ///
    /// - Throws: `NodeError`: `notFound`; `conflict` where it was not approved; `unavailable` where
    ///   it is not done yet.
    package func certificate(_ id: Digest) async throws -> [UInt8] {
        if let kept = try eraser.receipts.readCertificate(id) {
            var certificate = try CertificateFile.read(kept)
            certificate.proof = try proofs.trimmed(stateProof: [UInt8](certificate.proof)).field
            return CertificateFile.bytes(certificate)
        }
        try await waitUntilDone(id)
        let receipts = try await receipts(id)
        var certificate = WireErasureCertificate()
        certificate.version = CertificateFile.version
        certificate.erasure = id.bytes.field
        certificate.receipts = receipts
        if let moved = try eraser.movedVersions(of: id) { certificate.receipts.append(moved) }
        if let (proof, stamped) = try await stamped(id) {
            certificate.proof = proof.field
            certificate.stamped = stamped
        } else {
            certificate.proof = try await proof(id).field
        }
        let bytes = CertificateFile.bytes(certificate)
        // Nothing can be added to it any more.
        let isWhole = try certificate.hasStamped || timestamps.status() == nil
        if isWhole { try eraser.receipts.keepCertificate(bytes, id) }
        return bytes
    }

    /// The receipts of all members that held the records, in the ledger's order. Others' come a
    /// moment after the ledger names them.
    private func receipts(_ id: Digest) async throws -> [WireSignedReceipt] {
        let erasure = try eraser.reader.state.erasure(id)
        let holders = erasure?.holders ?? []
        let members = holders.compactMap { Identifier($0.member) }
        let own = eraser.identity.member
        if erasure?.isFollowUp == true, members.count == 1, members != [own] {
            return [try await FollowUpReceipt.fetch(id, of: holders[0], at: eraser)]
        }
        let end = ContinuousClock.now + Self.patience
        while true {
            let found = try members.map {
                try $0 == own ? eraser.receipts.read(id) : eraser.receipts.read(id, of: $0)
            }
            let receipts = found.compactMap { $0 }
            if receipts.count == members.count { return receipts }
            let missing = zip(members, found).filter { $0.1 == nil }.map(\.0)
            guard !missing.contains(own), ContinuousClock.now < end else {
                throw NodeError(
                    missing.contains(own) ? .gone : .unavailable,
                    "this node does not have the receipt of member \(missing[0])",
                    hint: "ask the custodian's node, or use the certificate already issued")
            }
            try await Task.sleep(for: Self.poll)
        }
    }

    private func waitUntilDone(_ id: Digest) async throws {
        let end = ContinuousClock.now + Self.patience
        while true {
            guard let erasure = try eraser.reader.state.erasure(id) else {
                throw NodeError(.notFound, "the ledger has no erasure with this id")
            }
            switch erasure.standing {
            case .done: return
            case .approved: break
            default:
                throw NodeError(
                    .conflict, "this erasure was not approved, so nothing was erased",
                    hint: "GET /api/v1/erasures/\(id) shows its status")
            }
            guard ContinuousClock.now < end else {
                throw NodeError(
                    .unavailable, "the erasure is approved and not finished yet",
                    hint: eraser.problem ?? "try again in a moment")
            }
            try await Task.sleep(for: Self.poll)
        }
    }

    /// A proof that the state says that it is done.
    private func proof(_ id: Digest) async throws -> [UInt8] {
        let end = ContinuousClock.now + Self.patience
        while true {
            let proof = try await proofs.proof(ofState: StateKey.erasure(id).bytes)
            if isDone(proof) { return proof }
            guard ContinuousClock.now < end else {
                throw NodeError(
                    .unavailable, "timed out waiting for a state root that covers the erasure",
                    hint: "try again in a moment")
            }
            try await Task.sleep(for: Self.poll)
        }
    }

    private func isDone(_ proof: [UInt8]) -> Bool {
        guard let value = try? ProofFile.read(proof).state.value,
            let erasure = try? Wire.entry(WireErasureState.self, from: [UInt8](value))
        else { return false }
        return erasure.standing == .done
    }

    /// A proof of a state that a stamped checkpoint covers; `nil` where there is none, or that
    /// state is not kept any more.
    private func stamped(_ id: Digest) async throws -> (proof: [UInt8], WireStampedCheckpoint)? {
        guard let size = timestamps.sizes(below: .max, atMost: 1).first,
            let height = try eraser.reader.height(sealedBySize: size),
            let kept = try timestamps.kept(size)
        else { return nil }
        let proof: [UInt8]
        do {
            proof = try await proofs.proof(ofState: StateKey.erasure(id).bytes, height: height)
        } catch let error as NodeError where error.code != .damaged {
            return nil
        }
        let file = try ProofFile.read(proof)
        guard isDone(proof), file.state.seal.leaf < size,
            let note = String(validating: file.checkpoint, as: UTF8.self),
            let checkpoint = try? Checkpoint(note: note), checkpoint.size >= size,
            let path = try eraser.reader.tiles(size: checkpoint.size).consistency(from: size)
        else { return nil }
        var stamped = WireStampedCheckpoint()
        stamped.note = kept.note.field
        stamped.response = kept.response.field
        stamped.path = path.map { $0.bytes.field }
        return (proof, stamped)
    }

    /// What this node has of the versions that a certificate names: nothing, it should say.
    ///
    /// - Parameter nonce: of the one who asks, so that no older answer will do.
    /// - Throws: `NodeError`: `unavailable` where all that is known is gone, and a provider does
    ///   not say what it has; `notFound`, `busy`.
    package func answer(_ id: Digest, nonce: Identifier) async throws -> [UInt8] {
        let isFree = eraser.isAnswering.compareExchange(
            expected: false, desired: true, ordering: .acquiringAndReleasing)
        guard isFree.exchanged else {
            throw NodeError(.busy, "another certificate is being checked", hint: "try again")
        }
        defer { eraser.isAnswering.store(false, ordering: .releasing) }
        guard let signed = try eraser.receipts.read(id) else {
            throw NodeError(
                .notFound, "this node has no receipt for this erasure",
                hint: "ask the nodes that the certificate names")
        }
        let receipt = try Wire.decode(
            WireErasureReceipt.self, from: [UInt8](signed.receipt), what: "receipt",
            limitBytes: CertificateFile.bytesMax)
        var answer = WireErasureAnswer()
        answer.network = receipt.network
        answer.erasure = receipt.erasure
        answer.node = receipt.node
        answer.nonce = nonce.bytes.field
        answer.timeMs = eraser.clock()
        answer.versions = UInt32(clamping: receipt.versions.count)
        let locators = receipt.versions.compactMap { Identifier($0.locator) }
        answer.present = try eraser.vault.remains(of: locators).map { $0.bytes.field }
        var fragments = 0
        var silent = [String]()
        for provider in receipt.providers where eraser.vault.uses(provider.provider) {
            do {
                fragments += try await eraser.vault.count(
                    provider.fragments.compactMap { Digest($0) }, at: provider.provider)
            } catch { silent.append(provider.provider) }
        }
        guard silent.isEmpty || fragments > 0 || !answer.present.isEmpty else {
            throw NodeError(
                .unavailable,
                "storage backend \(silent.joined(separator: ", ")) did not report its fragments",
                hint: "try again once the backend responds")
        }
        answer.fragments = UInt32(clamping: fragments)
        // One that was emptied before it went has nothing to tell.
        let left = Set(try eraser.vault.formerProviders.map(\.name))
        answer.unasked = UInt32(
            clamping: receipt.providers.count {
                !eraser.vault.uses($0.provider) && ($0.leftMs > 0 || left.contains($0.provider))
            })
        // Under the key of the receipt: whoever checks an old certificate knows no newer one.
        let keys = eraser.identity.keys.signingKeys(.stamp)
        let key = try keys.first { try signed.read(key: ParsedKey($0.publicKey())) != nil }
        return Wire.encode(
            try WireSignedAnswer(answer, signingWith: key ?? eraser.engine.stampKey))
    }
}

extension CairnNode {
    /// Certificates of what was erased here.
    package var certificates: ErasureCertificates {
        ErasureCertificates(eraser: eraser, proofs: proofs, timestamps: timestamps)
    }
}
