import Crypto
import Foundation
@testable import Identity
import LedgerCore
import TestSupport
import Testing
import struct LedgerCore.Digest

/// Files that their author seals to people.
@Suite struct EnvelopeTests {
    private let ada: Wallet
    private let bo: Wallet

    init() throws {
        ada = try EnvelopeTests.wallet(1)
        bo = try EnvelopeTests.wallet(2)
    }

    private static func wallet(_ person: UInt64, network: UInt8 = 1) throws -> Wallet {
        try Wallet(
            network: Digest.sha256([network]), person: .test(person), member: nil, label: "x",
            server: nil, keys: [.generate(.p256), .generate()])
    }

    private static func seal(_ content: [UInt8], _ cards: [SealingCard]) throws -> [UInt8] {
        var rest = content[...]
        var sealed = [UInt8]()
        try Envelope.seal(contentBytes: content.count, to: cards) { count in
            defer { rest = rest.dropFirst(count) }
            return Array(rest.prefix(count))
        } write: {
            sealed += $0
        }
        return sealed
    }

    private static func open(_ sealed: [UInt8], _ wallet: Wallet) throws -> [UInt8] {
        var rest = sealed[...]
        var content = [UInt8]()
        try Envelope.open(with: wallet) { count in
            defer { rest = rest.dropFirst(count) }
            return Array(rest.prefix(count))
        } write: {
            content += $0
        }
        return content
    }

    private static func content(_ count: Int) -> [UInt8] {
        (0..<count).map { UInt8(truncatingIfNeeded: $0 &* 7 + $0 >> 9) }
    }

    /// Everything before the chunks.
    private static func head(_ sealed: [UInt8]) throws -> EnvelopeHead {
        var rest = sealed[...]
        return try EnvelopeHead { count in
            defer { rest = rest.dropFirst(count) }
            return Array(rest.prefix(count))
        }
    }

    @Test(arguments: [0, 1, 65_535, 65_536, 65_537, 200_000])
    func recipientsReadItAndNobodyElse(_ size: Int) throws {
        let content = Self.content(size)
        let sealed = try Self.seal(
            content, [try SealingCard(ada), try SealingCard(bo, suite: .x25519)])
        #expect(try Self.open(sealed, ada) == content)
        #expect(try Self.open(sealed, bo) == content)
        #expect(throws: EnvelopeFault.notARecipient) {
            try Self.open(sealed, try Self.wallet(3))
        }
        // The same key in another person's hands, or in another network, opens nothing.
        for (network, person) in [(ada.network, bo.person), (Digest.zero, ada.person)] {
            let other = try Wallet(
                network: network, person: person, member: nil, label: "", server: nil,
                keys: ada.keys)
            #expect(throws: EnvelopeFault.notARecipient) { try Self.open(sealed, other) }
        }
    }

    /// Neither content nor recipients show.
    @Test func anEnvelopeNamesNobody() throws {
        let card = try SealingCard(ada)
        let sealed = Data(try Self.seal(Array("warfarin".utf8), [card]))
        for hidden in [
            Array("warfarin".utf8), card.key.bytes, card.signer.bytes, card.signer.id.bytes,
            ada.person.bytes, ada.network.bytes,
        ] { #expect(sealed.range(of: Data(hidden)) == nil) }
    }

    @Test func everyAlteredByteIsRefused() throws {
        let content = Self.content(100)
        let sealed = try Self.seal(
            content, [try SealingCard(ada, suite: .x25519), try SealingCard(bo, suite: .x25519)])
        let head = try Self.head(sealed).bytes.count
        for place in sealed.indices {
            var altered = sealed
            altered[place] ^= 1
            #expect(throws: EnvelopeFault.self, "byte \(place)") { try Self.open(altered, ada) }
        }
        func fault(_ change: (inout [UInt8]) -> Void) -> EnvelopeFault? {
            var altered = sealed
            change(&altered)
            do {
                _ = try Self.open(altered, ada)
                return nil
            } catch { return error as? EnvelopeFault }
        }
        #expect(fault { $0[0] ^= 1 } == .notAnEnvelope)
        #expect(fault { $0[15] = UInt8(ascii: "2") } == .newerVersion)
        #expect(fault { $0[17] = 0xff } == .malformed)
        // The other recipient's part, and the size.
        #expect(fault { $0[head - 33] ^= 1 } == .headAltered)
        #expect(fault { $0[24] ^= 1 } == .headAltered)
        #expect(fault { $0[head] ^= 1 } == .chunkAltered)
        #expect(fault { $0.append(0) } == .overlong)
    }

    @Test func whatIsMissingOrMovedIsToldApart() throws {
        let content = Self.content(3 * 65_536 + 10)
        let sealed = try Self.seal(content, [try SealingCard(ada)])
        let head = try Self.head(sealed).bytes.count
        let chunk = 65_536 + 16
        for count in [20, head - 1, head, head + 5, head + chunk, sealed.count - 1] {
            #expect(throws: EnvelopeFault.truncated, "\(count) bytes") {
                try Self.open(Array(sealed[..<count]), ada)
            }
        }
        let parts = [head..<head + chunk, head + chunk..<head + 2 * chunk]
        let swapped =
            sealed[..<head] + sealed[parts[1]] + sealed[parts[0]]
            + sealed[parts[1].upperBound...]
        #expect(throws: EnvelopeFault.chunkMoved) { try Self.open(Array(swapped), ada) }
        let repeated =
            sealed[..<head] + sealed[parts[0]] + sealed[parts[0]]
            + sealed[parts[1].upperBound...]
        #expect(throws: EnvelopeFault.chunkMoved) { try Self.open(Array(repeated), ada) }
        // Chunks of another envelope for the same person.
        let other = try Self.seal(content, [try SealingCard(ada)])
        #expect(throws: EnvelopeFault.chunkAltered) {
            try Self.open(Array(sealed[..<head] + other[head...]), ada)
        }
    }

    /// What one recipient reads under a stamp, all do: an author who gives them different keys is
    /// found out by those whose key the head is not of.
    @Test func recipientsCannotBeShownTwoContents() throws {
        let keys = [SymmetricKey(size: .bits256), SymmetricKey(size: .bits256)]
        let recipients = try zip([ada, bo], keys).map { wallet, key in
            let card = try SealingCard(wallet)
            return EnvelopeHead.Recipient(
                suite: card.key.suite,
                sealed: try card.key.seal(
                    key.withUnsafeBytes { [UInt8]($0) },
                    info: Envelope.info(card.network, card.person)))
        }
        let head = EnvelopeHead(contentBytes: 1, recipients: recipients) {
            EnvelopeKeys.code(over: $0, keys[0])
        }
        let sealed = head.bytes + (try EnvelopeKeys(keys[0], head).seal([7], 0))
        #expect(try Self.open(sealed, ada) == [7])
        #expect(throws: EnvelopeFault.headAltered) { try Self.open(sealed, bo) }
    }

    @Test func contentThatChangesMeanwhileIsNotSealed() throws {
        let card = try SealingCard(ada)
        for given in [0, 9, 11] {
            var rest = Self.content(given)[...]
            #expect(throws: EnvelopeFault.contentChanged) {
                try Envelope.seal(contentBytes: 10, to: [card]) { count in
                    defer { rest = rest.dropFirst(count) }
                    return Array(rest.prefix(count))
                } write: { _ in
                }
            }
        }
        for cards in [[], Array(repeating: card, count: 65)] {
            #expect(throws: EnvelopeFault.beyondLimits) { try Self.seal([1], cards) }
        }
    }

    @Test func cardsHoldWhatTheirOwnerSigned() throws {
        for suite in SealingSuite.allCases {
            let card = try SealingCard(ada, suite: suite)
            #expect(try SealingCard(bytes: card.bytes, path: "a.card") == card)
            #expect(card.signer == ada.keys[1].publicKey && card.person == ada.person)
        }
        let text = String(decoding: try SealingCard(ada).bytes, as: UTF8.self)
        #expect { try SealingCard(bytes: Array(text.dropFirst().utf8), path: "p") } throws: {
            code($0, .wrongKind)
        }
        // Another person's id under a digest that was made to fit.
        let signed = try #require(text.range(of: "digest ")).lowerBound
        let forged = text[..<signed].replacing("\(ada.person)", with: "\(bo.person)")
        let whole =
            forged + "digest \(Digest.sha256(Array(forged.utf8)))\n-----END CAIRN CARD-----\n"
        #expect { try SealingCard(bytes: Array(whole.utf8), path: "p") } throws: {
            code($0, .invalidValue)
        }
        let phone = try Wallet(
            network: ada.network, person: ada.person, member: nil, label: "", server: nil,
            keys: [.generate(.p256)])
        #expect { try SealingCard(phone) } throws: { code($0, .invalidValue) }
    }

    /// Made by Tests/Interop/envelope.py, which shares no code with this: files of today open for
    /// as long as this test stands.
    @Test func filesOfAnotherProgramOpen() throws {
        let folder = URL(filePath: SourceTree.root).appending(path: "Tests/Vectors/envelopes")
        func file(_ name: String) throws -> [UInt8] {
            [UInt8](try Data(contentsOf: folder.appending(path: name)))
        }
        let wallet = try WalletFile(bytes: file("ada.wallet"), path: "ada.wallet")
            .unlock(passphrase: nil)
        for suite in SealingSuite.allCases {
            let card = try SealingCard(bytes: file("\(suite.name).card"), path: "card")
            let own = try SealingCard(wallet, suite: suite)
            #expect(card.key == own.key && card.signer == own.signer && card.label == "Ada Byron")
            #expect(try Self.open(file("\(suite.name).sealed"), wallet) == file("content.json"))
        }
    }
}
