import ClientKit
import FHIR
import FeatureKit
import Foundation
import NodeSupport
import Testing

@testable import NodeTestSupport
@testable import PublicAnchor

/// Tests/Interop/evm_chain.py.
struct TestChain {
    let client: EVMClient

    static let apiKey = "s3cr3t"
    static let root = URL(filePath: #filePath).appending(path: "../../../../..").standardized.path
    private static let python = try? start(root + "/Scripts/evm-python.sh", []).line

    static var isInstalled: ConditionTrait {
        .enabled(
            if: python?.isEmpty == false || ProcessInfo.processInfo.environment["CI"] != nil,
            "Scripts/evm-python.sh cannot install eth-tester")
    }

    private static func start(_ program: String, _ arguments: [String]) throws
        -> (line: String, input: Pipe)
    {
        let process = Process()
        let input = Pipe()
        let output = Pipe()
        process.executableURL = URL(filePath: program)
        process.arguments = arguments
        process.standardInput = input
        process.standardOutput = output
        try process.run()
        let line = output.fileHandleForReading.availableData.prefix { $0 != 10 }
        return (String(decoding: line, as: UTF8.self), input)
    }

    static func with(_ body: (TestChain) async throws -> Void) async throws {
        let server = try start(try #require(python), [root + "/Tests/Interop/evm_chain.py"])
        defer { try? server.input.fileHandleForWriting.close() }
        let port = try #require(UInt16(server.line))
        let endpoint = try EVMEndpoint("http://127.0.0.1:\(port)/\(apiKey)", confirmations: nil)
        let client = EVMClient(endpoint: endpoint, http: OutsideClient())
        do { try await body(TestChain(client: client)) } catch { Issue.record(error) }
        await client.http.shutdown()
    }

    @discardableResult
    func callAsFunction(_ name: String, _ parameters: any JSONWritable...) async throws -> JSONView
    {
        try await client.ask("test_" + name, parameters)
    }

    /// One field of each transaction that it was sent.
    func received(_ field: String) async throws -> [String] {
        try await self("received").elementsOrSelf.compactMap { $0.at(field) }
    }

    func balance(_ address: EVMAddress) async throws -> String {
        Ether.text(try await client.number("eth_getBalance", "\(address)", "latest"))
    }

    func accepts(_ call: EVMCall, from sender: EVMAddress? = nil) async throws -> Bool {
        do {
            try await client.ask("eth_call", [call.json(from: sender), "latest"])
            return true
        } catch let error as NodeError where error.message.hasSuffix("revert") {
            #expect(!"\(error)".contains(Self.apiKey))
            return false
        }
    }

    /// The node is running already, so the test makes the rounds.
    func connect(_ member: TestMember, minutes: UInt32) -> AnchorService {
        let plan = AnchorPlan(client.endpoint, minutes: minutes, gweiMax: nil)
        PublicAnchorFeature.enable(at: member.node, plan, through: client.http)
        return member.node.services[AnchorService.self]
    }
}

extension AnchorService {
    var address: EVMAddress { get throws { try account().key.address() } }

    func advance(_ rounds: Int) async throws { for _ in 0..<rounds { try await advance() } }

    /// Why a round fails.
    func problem() async -> String {
        do { try await advance() } catch { return error.loggedReason }
        return ""
    }

    func deployed() async throws -> AnchorContract {
        let address = try #require(try account().deployment).contract
        return try #require(try await AnchorContract(address, at: client.block(), client))
    }
}
