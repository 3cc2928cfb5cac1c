import ArgumentParser
import CLIKit
import CairnClient
import Identity
import LedgerCore

/// `cairn seal FILE --to CARD --out FILE`
struct SealCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "seal",
        abstract: "Seal a file to people, so that no node can read it.",
        discussion: """
            They give you their cards (`cairn wallet card`). What comes out is stored, proved and \
            shared like any file, with `cairn put` or `cairn load`, and opened with `cairn open`. \
            Nobody else can open it, nor can you: add your own card where you want to.

            Each card's key must be its person's on the ledger, for which the node has to show a \
            proof. Compare the keys that this command names with the people whom you mean: an \
            administrator can put a further key of a person on the ledger.


            """
                + CommandStatus.discussion(
                    examples: """
                          cairn seal report.pdf --to ada.card --to me.card --out report.sealed
                          cairn put report.sealed
                        """))

    @Argument(help: "The file.")
    var file: String

    @Option(help: "A recipient's card; may be repeated.")
    var to: [String]

    @Option(help: "The file to write.")
    var out: String

    @Flag(help: "Ask no node whether the cards' keys are on the ledger.")
    var offline = false

    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func run() async throws {
        var cards = [SealingCard]()
        for path in to {
            let card = try SealingCard.read(path)
            guard card.network == cards.first?.network ?? card.network else {
                throw CommandFailure.usage(
                    "\(path) is a card of another network than \(to[0])",
                    hint: "seal once for each network")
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
        for card in cards { Output.line("\(out): sealed to \(card.words)") }
    }

    /// Refuses unless each card is signed by a key that is its person's on the ledger.
    private func check(_ cards: [SealingCard]) async throws {
        let paths = to
        try await server.withClient { client, wallet in
            let channel = try await client.discover().channel
            for (path, card) in zip(paths, cards) {
                guard card.network == wallet.network else {
                    throw CommandFailure.usage(
                        "\(path) is a card of another network than the wallet's",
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
                        : "\(path) is signed by a key that is not this person's on the ledger",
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

    /// So many bytes; fewer at the end.
    func next(_ count: Int) throws -> [UInt8] {
        let bytes = try file.read(at: offset, max: count)
        offset += bytes.count
        return bytes
    }
}
