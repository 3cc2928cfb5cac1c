import CairnKit

/// What the keys of 10,000 records cost, all of one patient: when they are shared, and when one of
/// the records is erased. In process; the ledger takes no part.
enum VaultKeysBench {
    private static let records = 10_000
    private static let batch = 500

    // MARK: Sharing

    /// Measures the time from the request to share the records until another member's node has the
    /// key to all of them and has opened one with it. Copying the records to that node comes
    /// afterwards and takes longer.
    static func share(seconds: Int, folder: BenchFolder) async throws -> BenchResult {
        let stage = try await Stage(folder)
        defer { stage.vault.close() }
        let grantee = try Grantee()
        let sync = Machine.fsync(folder: folder.path, bytes: 4_096)
        var hpke = Latencies()
        for _ in 0..<200 { hpke.add(try ContinuousClock().measure { try grantee.sealAndOpen() }) }
        var measured = Measured()
        while measured.seconds < Double(seconds) {
            measured.add(try ContinuousClock().measure { try stage.share(with: grantee) })
        }
        // One disk sync is for the share's key, and one for its terms.
        let bound = hpke.percentile(0.5) + 2 * sync.percentile(0.5)
        return BenchResult(
            name: "vault-share", measured, unit: "shares/s", bound: 1_000 / bound,
            boundName: "X-Wing encryption, decryption and two disk syncs",
            fsyncP99Ms: sync.percentile(0.99))
    }

    // MARK: Erasing

    /// Measures the time from the request to erase a record until no existing key decrypts it,
    /// whatever copies of the keystore and the ciphertext exist. This requires re-encrypting the
    /// keys of all the other records.
    static func erase(seconds: Int, folder: BenchFolder) async throws -> BenchResult {
        let stage = try await Stage(folder)
        defer { stage.vault.close() }
        let sync = Machine.fsync(folder: folder.path, bytes: 64 * 1024)
        let sealing = try await VaultBound.keys(records)
        var measured = Measured()
        var bytes = Latencies()
        for locator in stage.locators where measured.seconds < Double(seconds) {
            var work: ErasureWork?
            let took = try ContinuousClock().measure {
                work = try stage.vault.destroyKeys(
                    of: [locator], for: .sha256(locator.bytes), plan: [])
            }
            measured.add(took)
            guard let work else { continue }
            let start = ContinuousClock.now
            guard try await stage.vault.removeBytes(of: work) else {
                throw CommandFailure(
                    .checkFailed, "not-erased", "a fragment was not deleted from a folder",
                    hint: "this is a bug in Cairn")
            }
            bytes.add(ContinuousClock.now - start)
            try stage.vault.finish(work)
        }
        // Five disk syncs: two states of the group's key in two places each, and the keystore rows.
        let bound = sealing * 1_000 + 5 * sync.percentile(0.5)
        return BenchResult(
            name: "vault-erase", measured, unit: "erasures/s", bound: 1_000 / bound,
            boundName: "re-encrypting as many keys on all cores, and five disk syncs",
            fsyncP99Ms: sync.percentile(0.99),
            details: [
                BenchResult.Detail(
                    name: "bytes_p50_ms", words: "deleting its fragments from six folders: p50",
                    value: bytes.percentile(0.5), unit: "ms")
            ])
    }

    /// A custodian's vault with a patient's records.
    private struct Stage {
        let vault: Vault
        let compartment: KeyScope
        let locators: [Identifier]
        private let node = SigningKey.ed25519(Curve25519.Signing.PrivateKey())

        init(_ folder: BenchFolder) async throws {
            vault = try VaultBench.Bench(folder).vault
            var random = SystemRandomNumberGenerator()
            let compartment = try vault.keystore.compartment(
                patient: Identifier(using: &random), sensitivityClass: 0)
            var locators: [Identifier] = []
            for _ in 0..<records / batch {
                let versions = VaultSmallBench.records(batch, compartment)
                _ = try await vault.put(versions)
                locators += versions.map(\.locator)
            }
            self.compartment = compartment
            self.locators = locators
        }

        /// What both members' nodes do with keys when a patient's records are shared.
        func share(with grantee: Grantee) throws {
            var random = SystemRandomNumberGenerator()
            var terms = WireShareTerms()
            terms.secret =
                (Identifier(using: &random).bytes + Identifier(using: &random).bytes)
                .field
            terms.patient = compartment.subject.bytes.field
            let termsBytes = Wire.encode(terms)
            let digest = Domain.shareTerms.digest(termsBytes)
            var kept = WireKeptTerms()
            kept.terms = termsBytes.field
            kept.handle = compartment.handle.bytes.field
            try vault.keystore.keep(kept, under: vault.keystore.makeGrant())
            guard let ring = try vault.keystore.ring(compartment.handle) else { return }
            var place = KeyringPlace(
                network: .zero, channel: "main", handle: ring.handle, epoch: ring.epoch,
                recipient: grantee.node, basis: digest)
            let signed = try WireSignedKeyring(
                ring.sealed(to: grantee.recipient, place: place, terms: termsBytes),
                node: compartment.subject, signingWith: node)
            // The receiving node has no earlier epoch of this keyring.
            place.epoch = 0
            let opened = try Ring.open(
                signed.read(key: ParsedKey(node.publicKey())), with: grantee.keys, place: place,
                terms: digest)
            let locator = locators[0]
            _ = try ArrivingVersion(
                slot: vault.slot(of: locator, under: ring), locator: locator, ring: opened.ring)
        }
    }

    /// Another member's node.
    private struct Grantee {
        let node: Identifier
        let keys: SealingKeys
        private let key: XWingMLKEM768X25519.PrivateKey

        init() throws {
            var random = SystemRandomNumberGenerator()
            node = Identifier(using: &random)
            key = try .generate()
            keys = SealingKeys(xWing: key)
        }

        var recipient: SealingRecipient { .xWing([UInt8](key.publicKey.rawRepresentation)) }

        /// Runs only the library's HPKE encryption and decryption, as a baseline.
        func sealAndOpen() throws {
            let suite = HPKE.Ciphersuite.XWingMLKEM768X25519_SHA256_AES_GCM_256
            let info = node.bytes.field
            var sender = try HPKE.Sender(
                recipientKey: key.publicKey, ciphersuite: suite, info: info)
            let sealed = try sender.seal(info)
            var recipient = try HPKE.Recipient(
                privateKey: key, ciphersuite: suite, info: info,
                encapsulatedKey: sender.encapsulatedKey)
            _ = try recipient.open(sealed)
        }
    }
}
