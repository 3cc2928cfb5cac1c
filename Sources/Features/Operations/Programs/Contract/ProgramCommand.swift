package import Contracts
package import LedgerCore

extension Contracts.Name {
    package static let programs = Contracts.Name(rawValue: "programs")
}

/// A command of the `programs` contract.
package enum ProgramCommand: Hashable, Sendable {
    /// By an administrator: puts a module where all members can read it before they vote.
    case upload(code: [UInt8])
    /// By the majority: makes an upload of the author's member a program's next version.
    case deploy(name: String, version: UInt32, code: Digest)
    /// By the majority.
    case pause(name: String)
    /// By the majority.
    case resume(name: String)
    /// By any member's staff.
    case call(name: String, method: String, input: [UInt8])

    /// Reads a command; `nil` if it is malformed.
    package init?(bytes: [UInt8]) {
        switch WireProgramsCommand(command: bytes)?.command {
        case .upload(let code): self = .upload(code: [UInt8](code))
        case .deploy(let deploy) where Name.isValid(deploy.name):
            guard let code = Digest(deploy.code) else { return nil }
            self = .deploy(name: deploy.name, version: deploy.version, code: code)
        case .pause(let name) where Name.isValid(name): self = .pause(name: name)
        case .resume(let name) where Name.isValid(name): self = .resume(name: name)
        case .call(let call) where Name.isValid(call.name):
            self = .call(name: call.name, method: call.method, input: [UInt8](call.input))
        default: return nil
        }
    }

    /// The command as it stands in an intent.
    package var bytes: [UInt8] {
        var command = WireProgramsCommand()
        switch self {
        case .upload(let code): command.upload = code.field
        case .deploy(let name, let version, let code):
            command.deploy.name = name
            command.deploy.version = version
            command.deploy.code = code.bytes.field
        case .pause(let name): command.pause = name
        case .resume(let name): command.resume = name
        case .call(let name, let method, let input):
            command.call.name = name
            command.call.method = method
            command.call.input = input.field
        }
        return Wire.encode(command)
    }

    /// What it does, for those who sign it.
    package var summary: String {
        switch self {
        case .upload(let code): "upload the module with SHA-256 \(Digest.sha256(code))"
        case .deploy(let name, let version, let code):
            "deploy version \(version) of the program \(name), with SHA-256 \(code)"
        case .pause(let name): "pause the program \(name)"
        case .resume(let name): "resume the program \(name)"
        case .call(let name, _, _): "call the program \(name)"
        }
    }
}
