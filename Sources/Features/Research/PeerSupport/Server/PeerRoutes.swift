import CairnKit

/// The JSON API of peer support.
enum PeerRoutes {
    private static let root = "/api/v1/peer-support"

    static let overview = Route<NoBody, PeerOverview>(.get, root)
    static let join = Route<PeerJoining, PeerOverview.Own>(.post, root)
    static let leave = Route<NoBody, PeerOverview>(.delete, root + "/{own}")
    static let peers = Route<NoBody, PeerList>(.get, root + "/{own}/peers")
    static let read = Route<NoBody, Conversation>(.get, root + "/{own}/peers/{peer}")
    static let send = Route<PeerText, PeerOverview.Own>(.post, read.pattern)
    static let block = Route<NoBody, PeerOverview.Own>(.put, read.pattern + "/block")
    static let unblock = Route<NoBody, PeerOverview.Own>(.delete, block.pattern)
}

struct PeerJoining: Codable, Sendable { let condition, about: String? }

struct PeerText: Codable, Sendable { let text: String? }

/// A patient's profiles, and what else they could join for.
struct PeerOverview: Codable, Sendable {
    struct Own: Codable, Sendable {
        let pseudonym, condition, about: String
        /// The newest first.
        let conversations: [Contact]
    }

    struct Contact: Codable, Sendable {
        let pseudonym: String
        let unread, blocked: Bool
    }

    struct Condition: Codable, Sendable {
        let id, name: String
    }

    let profiles: [Own]
    let conditions: [Condition]
    /// Set while leaving cannot erase anything.
    var warning: String?
}

/// All that a patient learns of another.
struct Peer: Codable, Sendable {
    let pseudonym, about: String
}

struct PeerList: Codable, Sendable {
    let peers: [Peer]
    /// How many members did not answer. Their names would tell whose patient a missing peer is.
    let missing: Int
}

struct Conversation: Codable, Sendable {
    enum State: String, CaseIterable, Codable, Sendable {
        case open
        /// By the caller.
        case blocked
        /// The other patient has left, was erased, or has blocked the caller.
        case closed
        /// Their member did not answer.
        case missing

        /// Why the other side's messages are absent.
        var explanation: String? {
            switch self {
            case .open: nil
            case .blocked: localized("You have blocked this person. Their messages are hidden.")
            case .closed: localized("This person no longer takes messages, and theirs are gone.")
            case .missing:
                localized("This person's messages are missing: their provider did not answer.")
            }
        }
    }

    struct Message: Codable, Sendable {
        let from, time, text: String
    }

    let peer: String
    let state: State
    /// The oldest first.
    let messages: [Message]
}
