import ArgumentParser
import Identity

extension CommandFailure {
    /// Why a file cannot be sealed, or does not open.
    init(_ fault: EnvelopeFault) {
        let (exit, message, hint) = CommandFailure.words(fault)
        self.init(exit, fault.rawValue, message, hint: hint)
    }

    private static func words(_ fault: EnvelopeFault) -> (CommandStatus, String, String) {
        let again = "get it again; cairn proof shows what its author stamped"
        return switch fault {
        case .notAnEnvelope:
            (.usage, "the file was not sealed by cairn seal", "check the name")
        case .newerVersion:
            (.usage, "the file was sealed by a newer version of cairn", "upgrade cairn")
        case .notARecipient:
            (
                .usage, "the file is not sealed to this wallet, or its beginning was altered",
                "name another --wallet, or ask its author to seal it to your card"
            )
        case .beyondLimits:
            (
                .usage,
                "a file is sealed to 1 to \(Envelope.recipientsMax) people, and has at "
                    + "most \(Envelope.contentBytesMax >> 40) TiB", "seal it in parts"
            )
        case .contentChanged:
            (.usage, "the file changed while it was sealed", "seal it again once it is whole")
        case .malformed: (.checkFailed, "the beginning of the sealed file is damaged", again)
        case .headAltered: (.checkFailed, "the beginning of the sealed file was altered", again)
        case .truncated: (.checkFailed, "the end of the sealed file is missing", again)
        case .overlong: (.checkFailed, "something was added to the sealed file", again)
        case .chunkAltered: (.checkFailed, "the content of the sealed file was altered", again)
        case .chunkMoved:
            (.checkFailed, "parts of the sealed file do not stand in their places", again)
        }
    }
}

extension SealingCard {
    /// Whose it is, for a person who compares it.
    package var words: String { "\(label), person \(person), key \(signer.id)" }
}
