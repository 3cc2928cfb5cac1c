import ArgumentParser
import CLIKit
import ClientKit
import Identity
import LedgerCore

/// `cairn seal FILE --to CARD --out FILE`
struct SealCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "seal",
        abstract: "Encrypt a file end to end, so that no node can read it.",
        discussion: """
            Each recipient gives you their card (`cairn wallet card`). Store the output with \
            `cairn put` or `cairn load`, then prove and share it like any file. Recipients decrypt \
            it with `cairn open`. Nobody else can, including you, unless you add your own card.

            The node must prove that each card's key is registered to its person on the ledger. \
            Confirm the printed keys with the intended recipients, because an administrator can \
            register an additional key for a person.


            """,
        examples: """
              cairn seal report.pdf --to ada.card --to me.card --out report.sealed
              cairn put report.sealed
            """)

    @Argument(help: "The file.") var file: String
    @Option(help: "A recipient's card; may be repeated.") var to: [String]
    @Option(help: "The file to write.") var out: String
    @Flag(help: "Skip checking that the cards' keys are on the ledger.") var offline = false
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        var cards = [SealingCard]()
        for path in to {
            let card = try SealingCard.read(path)
            guard card.network == cards.first?.network ?? card.network else {
                throw CommandFailure.usage(
                    "the cards \(path) and \(to[0]) belong to different networks",
                    hint: "encrypt the file separately for each network")
            }
            cards.append(card)
        }
        if !offline { try await check(cards) }
        let content = try OpenFile(file)
        let sealed = try FileStreaming(out)
        let reader = FileReading(content)
        try Envelope.seal(
            contentBytes: content.sizeBytes, to: cards, read: reader.next, write: sealed.write)
        try sealed.finish()
        guard !output.json else {
            return output.tell(out, [("file", out), ("recipients", "\(cards.count)")])
        }
        for card in cards { Output.line("\(out): encrypted to \(card.words)") }
    }

    /// Refuses unless each card is signed by a key that is its person's on the ledger.
    private func check(_ cards: [SealingCard]) async throws {
        let paths = to
        try await server.withClient { client, wallet in
            let channel = try await client.discover().channel
            for (path, card) in zip(paths, cards) {
                guard card.network == wallet.network else {
                    throw CommandFailure.usage(
                        "the card \(path) and the wallet belong to different networks",
                        hint: "choose another --wallet and --server")
                }
                let standing = try await client.standing(
                    of: card.signer.id, person: card.person, network: wallet.network,
                    channel: channel)
                guard standing != .inForce else { continue }
                let isRevoked = standing == .revoked
                throw CommandFailure(
                    .checkFailed, isRevoked ? "key-revoked" : "key-unknown",
                    isRevoked
                        ? "\(path) is signed by a key that was revoked"
                        : "\(path) is signed by a key that is not registered to this person",
                    hint: "ask the person for a new card")
            }
        }
    }
}

/// Reads a file from its beginning, as much as is asked for each time.
final class FileReading {
    private let file: OpenFile
    private var offset = 0

    init(_ file: OpenFile) { self.file = file }

    /// The next `count` bytes; fewer at the end of the file.
    func next(_ count: Int) throws -> [UInt8] {
        let bytes = try file.read(at: offset, max: count)
        offset += bytes.count
        return bytes
    }
}
