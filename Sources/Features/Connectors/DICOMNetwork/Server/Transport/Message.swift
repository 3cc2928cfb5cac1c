import CairnKit
import ImagingParser

/// A DIMSE command (PS3.7 annex E). Its data set, if any, follows on the association.
struct Message: Sendable {
    /// The command fields of requests.
    enum Kind: Int {
        case store = 0x0001
        case get = 0x0010
        case find = 0x0020
        case move = 0x0021
        case echo = 0x0030
        case eventReport = 0x0100
        case set = 0x0120
        case action = 0x0130
        case create = 0x0140
        case cancel = 0x0fff
    }

    let context: PresentationContext
    var command = TextDataSet()

    /// Set in the command field of a response.
    private static let responseBit = 0x8000
    /// The data set type of a command that has none.
    private static let noDataSet = 0x0101

    /// `nil` for a response, and for a request of another kind.
    var kind: Kind? { self[.commandField].flatMap(Kind.init) }

    var isResponse: Bool { (self[.commandField] ?? 0) & Self.responseBit != 0 }

    var hasDataSet: Bool {
        get { self[.dataSetType] ?? Self.noDataSet != Self.noDataSet }
        set { self[.dataSetType] = newValue ? 1 : Self.noDataSet }
    }

    subscript(tag: DICOMTag) -> Int? {
        get { command[tag].flatMap { Int($0) } }
        set { command.set(tag, .us, newValue.map { String($0) }) }
    }

    /// With its group length. Commands are always in implicit little endian.
    var bytes: [UInt8] {
        var length = TextDataSet()
        var rest = command.encoded(.implicitLittleEndian)
        length.set(0x0000_0000, .ul, "\(rest.count)")
        rest.insert(contentsOf: length.encoded(.implicitLittleEndian), at: 0)
        return rest
    }

    func answers(_ request: Message) -> Bool {
        self[.commandField] == request[.commandField].map { $0 | Self.responseBit }
            && self[.respondedID] == request[.messageID]
    }

    func response(_ status: Status, _ comment: String? = nil) -> Message {
        var response = Message(context: context)
        response.command.set(.affectedClass, .ui, context.sopClass)
        response.command.attributes[.affectedInstance] =
            command.attributes[.affectedInstance] ?? command.attributes[.requestedInstance]
        response.command.attributes[.actionType] = command.attributes[.actionType]
        response[.commandField] = (self[.commandField] ?? 0) | Self.responseBit
        response[.respondedID] = self[.messageID] ?? 0
        response[.status] = status.rawValue
        if let comment {
            let plain = comment.utf8.filter { (0x20...0x7e).contains($0) && $0 != 0x5c }
            response.command.set(.errorComment, .lo, String(decoding: plain, as: UTF8.self))
        }
        return response
    }
}

extension Message {
    /// A request of the node.
    init(_ kind: Kind, id: Int, instance: String? = nil, on context: PresentationContext) {
        self.init(context: context)
        command.set(.affectedClass, .ui, context.sopClass)
        if let instance { command.set(.affectedInstance, .ui, instance) }
        self[.commandField] = kind.rawValue
        self[.messageID] = id & 0xffff
        if kind != .eventReport { self[.priority] = 0 }
    }
}

/// The status of a response (PS3.7 annex C, PS3.4 sections B.2.3 and C.4).
enum Status: Int {
    case success = 0x0000
    case invalidValue = 0x0106
    case processingFailure = 0x0110
    case duplicateInstance = 0x0111
    case noSuchInstance = 0x0112
    case invalidArgument = 0x0115
    case invalidInstance = 0x0117
    case noSuchAction = 0x0123
    case notAuthorized = 0x0124
    case resourceLimitation = 0x0213
    case outOfResources = 0xa700
    case tooManyMatches = 0xa701
    case subOperationsFailed = 0xa702
    case unknownDestination = 0xa801
    case doesNotMatchClass = 0xa900
    case warning = 0xb000
    case unableToProcess = 0xc000
    case cancelled = 0xfe00
    case pending = 0xff00
    case pendingWithIgnoredKeys = 0xff01

    /// The same for the DIMSE-N services, which have other codes.
    var normalized: Status {
        [
            .outOfResources: .resourceLimitation, .doesNotMatchClass: .invalidValue,
            .unableToProcess: .processingFailure,
        ][self] ?? self
    }
}

/// A request fails, and the association goes on.
struct Refusal: LoggableError, CustomStringConvertible {
    let status: Status
    /// For the peer and the log, without patient data. The peer gets 64 characters.
    let reason: String
    var description: String { reason }

    init(_ status: Status, _ reason: String) {
        self.status = status
        self.reason = reason
    }
}

extension DICOMTag {
    static let affectedClass: Self = 0x0000_0002
    static let commandField: Self = 0x0000_0100
    static let messageID: Self = 0x0000_0110
    static let respondedID: Self = 0x0000_0120
    static let moveDestination: Self = 0x0000_0600
    static let priority: Self = 0x0000_0700
    static let dataSetType: Self = 0x0000_0800
    static let status: Self = 0x0000_0900
    static let errorComment: Self = 0x0000_0902
    static let affectedInstance: Self = 0x0000_1000
    static let requestedInstance: Self = 0x0000_1001
    static let eventType: Self = 0x0000_1002
    static let actionType: Self = 0x0000_1008
    static let remainingCount: Self = 0x0000_1020
    static let completedCount: Self = 0x0000_1021
    static let failedCount: Self = 0x0000_1022
    static let warningCount: Self = 0x0000_1023
    static let originatorTitle: Self = 0x0000_1030
    static let originatorID: Self = 0x0000_1031
    static let queryLevel: Self = 0x0008_0052
    static let retrieveTitle: Self = 0x0008_0054
    static let failedInstances: Self = 0x0008_0058
}
