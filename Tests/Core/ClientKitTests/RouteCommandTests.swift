import ArgumentParser
@testable import CLIKit
import Testing

@Suite struct RouteCommandTests {
    private struct Show: RouteCommand {
        static let configuration = CommandConfiguration("note show", "Show a note.", examples: "7")

        @Argument(help: "The note's id.") var id: Int
        @Flag(help: "Include its history.") var history = false

        func validate() throws {
            guard id > 0 else { throw ValidationError("the id must be positive") }
        }

        func call() throws -> PrintedCall { APICall.get("/notes/\(id)").printingFields() }
    }

    @Test func commonOptionsFollowTheCommandsOwn() {
        #expect(
            Show.command.usageString()
                == "show <id> [--history] [--server <server>] [--wallet <wallet>] [--json]")
    }

    @Test func ownAndCommonOptionsAreParsed() throws {
        let parsed = try RouteRunner<Show>.parse(["--json", "7", "--server", "http://localhost:1"])
        #expect(parsed.arguments.id == 7)
        #expect(parsed.output.json)
        #expect(parsed.server.server == "http://localhost:1")
    }

    @Test func theCommandsValidationRuns() throws {
        let error = try #require(throws: (any Error).self) { try Show.command.parseAsRoot(["0"]) }
        #expect(Show.command.message(for: error) == "the id must be positive")
    }
}
