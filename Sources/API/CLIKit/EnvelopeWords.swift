import ArgumentParser
import Identity

extension CommandFailure {
    /// Why a file cannot be sealed, or does not open.
    init(_ fault: EnvelopeFault) {
        let (exit, message, hint) = CommandFailure.words(fault)
        self.init(exit, fault.rawValue, message, hint: hint)
    }

    private static func words(_ fault: EnvelopeFault) -> (CommandStatus, String, String) {
        let again = "fetch the file again; `cairn proof` shows what its author signed"
        return switch fault {
        case .notAnEnvelope:
            (.usage, "the file was not encrypted by cairn seal", "check the path")
        case .newerVersion:
            (.usage, "the file was encrypted by a newer version of cairn", "upgrade cairn")
        case .notARecipient:
            (
                .usage, "the file is not encrypted for this wallet, or its header was altered",
                "use another --wallet, or ask the author to encrypt it for your card"
            )
        case .beyondLimits:
            (
                .usage,
                "a file must have 1 to \(Envelope.recipientsMax) recipients and be at "
                    + "most \(Envelope.contentBytesMax >> 40) TiB", "encrypt it in parts"
            )
        case .contentChanged:
            (
                .usage, "the file changed while it was being encrypted",
                "encrypt it again once it is complete"
            )
        case .malformed: (.checkFailed, "the encrypted file's header is damaged", again)
        case .headAltered: (.checkFailed, "the encrypted file's header was altered", again)
        case .truncated: (.checkFailed, "the encrypted file is truncated", again)
        case .overlong: (.checkFailed, "data was appended to the encrypted file", again)
        case .chunkAltered: (.checkFailed, "the encrypted file's content was altered", again)
        case .chunkMoved:
            (.checkFailed, "the encrypted file's chunks are out of order", again)
        }
    }
}

extension SealingCard {
    /// Whose it is, for a person who compares it.
    package var words: String { "\(label), person \(person), key \(signer.id)" }
}
