import Crypto
import FoundationEssentials
import KeyValue
import LedgerCore
import TestSupport
import Testing
@testable import Vault
@testable import VaultSharing
import struct LedgerCore.Digest

/// Keyrings and grants on their way to another node, and every way to misuse one.
@Suite("Sealed keyrings") struct KeyringSealingTests {
    /// A custodian's vault with one patient, a share of it, and the keys of the grantee's node.
    private struct Stage {
        let fixture = Fixture()
        let vault: Vault
        let compartment: KeyScope
        let version: VersionToSeal
        let keys: SealingKeys
        let node: SigningKey
        let terms: WireShareTerms
        let place: KeyringPlace

        init() async throws {
            var random = SeededGenerator(announcing: "sealed keyrings")
            vault = try fixture.open()
            compartment = try vault.keystore.compartment(
                patient: Identifier(using: &random), sensitivityClass: 0)
            version = try random.version(compartment, size: 3_000)
            _ = try await vault.put([version])
            keys = SealingKeys(
                xWing: try .generate(), x25519: Curve25519.KeyAgreement.PrivateKey())
            node = .ed25519(Curve25519.Signing.PrivateKey())
            var terms = WireShareTerms()
            terms.secret = random.bytes(32).field
            terms.patient = random.bytes(16).field
            self.terms = terms
            place = KeyringPlace(
                network: try random.digest(), channel: "main", handle: compartment.handle,
                epoch: 1, recipient: Identifier(using: &random), basis: try random.digest())
        }

        var termsBytes: [UInt8] { Wire.encode(terms) }
        var termsDigest: Digest { Domain.shareTerms.digest(termsBytes) }

        var xWing: SealingRecipient {
            .xWing([UInt8](keys.xWing.publicKey.rawRepresentation))
        }

        /// The compartment's newest key, sealed for a place.
        func sealed(
            _ change: (inout KeyringPlace) -> Void = { _ in }
        ) throws -> WireSealedKeyring {
            let ring = try #require(try vault.keystore.ring(compartment.handle))
            var place = place
            place.epoch = ring.epoch
            change(&place)
            return try ring.sealed(to: xWing, place: place, terms: termsBytes)
        }

        func open(
            _ keyring: WireSealedKeyring, newest: UInt32 = 0, with keys: SealingKeys? = nil
        ) throws(KeyringFault) -> Ring {
            var place = place
            place.epoch = newest
            return try Ring.open(
                keyring, with: keys ?? self.keys, place: place, terms: termsDigest
            ).ring
        }

        func remove() {
            vault.close()
            fixture.remove()
        }
    }

    /// What the custodian's node hands over opens the sealed bytes as they lie there.
    @Test func aRecipientOpensTheVersionsOfACompartment() async throws {
        let stage = try await Stage()
        defer { stage.remove() }
        let ring = try #require(try stage.vault.keystore.ring(stage.compartment.handle))
        let x25519 = SealingRecipient.x25519(try #require(stage.keys.ownRecipient))
        for recipient in [stage.xWing, x25519] {
            let sealed = try ring.sealed(
                to: recipient, place: stage.place, terms: stage.termsBytes)
            let opened = try stage.open(sealed)
            let locator = stage.version.locator
            let arriving = try ArrivingVersion(
                slot: try stage.vault.slot(of: locator, under: ring), locator: locator,
                ring: opened)
            #expect(arriving.secret == stage.version.secret)
            let segment = try await stage.vault.segment(0, of: locator)
            #expect(try arriving.open(segment) == stage.version.content)
            let beside = try stage.vault.sealBeside([1, 2, 3], locator)
            #expect(try arriving.openBeside(beside) == [1, 2, 3])
        }
    }

    /// A grant's key opens what was sealed under it and not the compartment.
    @Test func aGrantOpensNoMoreThanItCovers() async throws {
        let stage = try await Stage()
        defer { stage.remove() }
        var random = SeededGenerator(announcing: #function)
        let other = try random.version(stage.compartment, size: 100)
        _ = try await stage.vault.put([other])
        let keystore = stage.vault.keystore
        let handle = try keystore.makeGrant()
        let ring = try #require(try keystore.ring(handle))
        #expect(handle != stage.compartment.handle)
        // Grants are nobody's compartment.
        #expect(try stage.vault.own().handle != handle)
        let covered = try stage.vault.slot(of: stage.version.locator, under: ring)
        _ = try ArrivingVersion(slot: covered, locator: stage.version.locator, ring: ring)
        let kept = try #require(try keystore.store.get(Keystore.slotKey(other.locator)))
        #expect(throws: KeyringFault.otherHandle) {
            try ArrivingVersion(slot: kept, locator: other.locator, ring: ring)
        }
    }

    @Test func whatBelongsElsewhereIsRefusedByName() async throws {
        let stage = try await Stage()
        defer { stage.remove() }
        var random = SeededGenerator(announcing: #function)
        let digest = try random.digest()
        let other = Identifier(using: &random)
        let swapped: [(KeyringFault, (inout KeyringPlace) -> Void)] = [
            (.otherNetwork, { $0.network = digest }), (.otherChannel, { $0.channel = "side" }),
            (.otherRecipient, { $0.recipient = other }), (.otherBasis, { $0.basis = digest }),
        ]
        for (fault, change) in swapped {
            // As it was sealed for elsewhere; and with its labels changed to fit here.
            let genuine = try stage.sealed(change)
            #expect(throws: fault) { try stage.open(genuine) }
            var relabelled = try stage.sealed()
            relabelled.encapsulated = genuine.encapsulated
            relabelled.sealed = genuine.sealed
            #expect(throws: KeyringFault.altered) { try stage.open(relabelled) }
        }
        let grant = try #require(
            try stage.vault.keystore.ring(try stage.vault.keystore.makeGrant()))
        var place = stage.place
        place.handle = grant.handle
        let ofGrant = try grant.sealed(to: stage.xWing, place: place, terms: stage.termsBytes)
        #expect(throws: KeyringFault.otherHandle) { try stage.open(ofGrant) }
    }

    /// After a rotation an older keyring is no use: neither where the newer came, nor for what is
    /// sealed since.
    @Test func anOlderEpochIsRefused() async throws {
        let stage = try await Stage()
        defer { stage.remove() }
        let keystore = stage.vault.keystore
        let first = try stage.sealed()
        let old = try stage.open(first)
        try keystore.rotate([stage.compartment.handle])
        let second = try stage.open(try stage.sealed(), newest: old.epoch)
        #expect(second.epoch == old.epoch + 1)
        #expect(throws: KeyringFault.replayed) { try stage.open(first, newest: second.epoch) }
        let slot = try stage.vault.slot(of: stage.version.locator, under: second)
        #expect(throws: KeyringFault.otherEpoch) {
            try ArrivingVersion(slot: slot, locator: stage.version.locator, ring: old)
        }
        // The epoch is bound, too.
        var raised = first
        raised.epoch = second.epoch
        #expect(throws: KeyringFault.altered) { try stage.open(raised) }
        try await stage.vault.expect(stage.version)
    }

    @Test func tamperingIsRefused() async throws {
        let stage = try await Stage()
        defer { stage.remove() }
        let genuine = try stage.sealed()
        var flipped = genuine
        flipped.sealed[flipped.sealed.startIndex] ^= 1
        #expect(throws: KeyringFault.altered) { try stage.open(flipped) }
        var cut = genuine
        cut.sealed.removeLast()
        #expect(throws: KeyringFault.altered) { try stage.open(cut) }
        var nameless = genuine
        nameless.handle = .init()
        #expect(throws: KeyringFault.malformed) { try stage.open(nameless) }
        // Another node's keys, though the labels fit.
        let stranger = SealingKeys(xWing: try .generate())
        #expect(throws: KeyringFault.altered) { try stage.open(genuine, with: stranger) }
        let ring = try stage.open(genuine)
        let x25519 = SealingRecipient.x25519(try #require(stage.keys.ownRecipient))
        let classical = try ring.sealed(to: x25519, place: stage.place, terms: stage.termsBytes)
        #expect(throws: KeyringFault.suiteNotTaken) {
            try stage.open(classical, with: SealingKeys(xWing: stage.keys.xWing))
        }
        let otherTerms = try ring.sealed(to: stage.xWing, place: stage.place, terms: [])
        #expect(throws: KeyringFault.otherTerms) { try stage.open(otherTerms) }

        var slot = try stage.vault.slot(of: stage.version.locator, under: ring)
        slot[slot.count - 1] ^= 1
        #expect(throws: KeyringFault.slotAltered) {
            try ArrivingVersion(slot: slot, locator: stage.version.locator, ring: ring)
        }
    }

    @Test func onlyWhatTheCustodiansNodeSignedIsRead() async throws {
        let stage = try await Stage()
        defer { stage.remove() }
        let sealed = try stage.sealed()
        let signed = try WireSignedKeyring(
            sealed, node: stage.place.recipient, signingWith: stage.node)
        #expect(try signed.read(key: ParsedKey(stage.node.publicKey())) == sealed)
        let stranger = SigningKey.ed25519(Curve25519.Signing.PrivateKey())
        #expect(throws: KeyringFault.unsigned) {
            try signed.read(key: ParsedKey(stranger.publicKey()))
        }
    }

    /// Whoever reads or writes meanwhile notices nothing.
    @Test func keyringsRotateWhileRequestsRun() async throws {
        let stage = try await Stage()
        defer { stage.remove() }
        var random = SeededGenerator(announcing: #function)
        let versions = try (0..<40).map { _ in try random.version(stage.compartment, size: 60) }
        try await withThrowingTaskGroup(of: Void.self) { group in
            for part in 0..<2 {
                group.addTask {
                    for version in versions[part * 20..<(part + 1) * 20] {
                        _ = try await stage.vault.put([version])
                        try await stage.vault.expect(version)
                    }
                }
            }
            group.addTask {
                for _ in 0..<10 {
                    try stage.vault.keystore.rotate([stage.compartment.handle])
                    await Task.yield()
                }
            }
            try await group.waitForAll()
        }
        for version in versions + [stage.version] { try await stage.vault.expect(version) }
        #expect(try stage.vault.keystore.ring(stage.compartment.handle)?.epoch == 11)
    }

    /// Terms and copies are as they were kept, also after a restart.
    @Test func termsAndCopiesAreKept() async throws {
        let stage = try await Stage()
        defer { stage.fixture.remove() }
        var kept = WireKeptTerms()
        kept.terms = stage.termsBytes.field
        kept.madeMs = 7
        let copy = HeldCopy(
            share: stage.place.basis, locator: stage.version.locator,
            record: stage.place.recipient, version: 3, transaction: stage.place.network,
            namedBy: stage.version.locator)
        let grant = try stage.vault.keystore.makeGrant()
        try stage.vault.keystore.keep(kept, under: grant)
        try stage.vault.keystore.note([copy])
        stage.vault.close()
        let vault = try stage.fixture.open()
        defer { vault.close() }
        #expect(try vault.keystore.terms(stage.termsDigest)?.terms == kept)
        #expect(try vault.keystore.allTerms().map(\.madeMs) == [7])
        #expect(try vault.keystore.allTerms { $0 == stage.termsDigest }.isEmpty)
        #expect(try vault.keystore.copies(of: copy.share) == [copy])
        #expect(try vault.keystore.copies(of: stage.place.network) == [])
        // There may be more than fit into memory: each is looked at as it comes.
        #expect(try vault.keystore.copies { $0.version != 3 } == [])
        var versions: [UInt32] = []
        try vault.keystore.forEachCopy { versions.append($0.version) }
        #expect(versions == [3])
        // They end with their grant.
        try vault.keystore.rotate([grant])
        #expect(try vault.keystore.terms(stage.termsDigest) == nil)
        try vault.keystore.forgetTerms(stage.termsDigest)
        try vault.keystore.forget([copy])
        #expect(try vault.keystore.allTerms().isEmpty && vault.keystore.copies().isEmpty)
    }
}
