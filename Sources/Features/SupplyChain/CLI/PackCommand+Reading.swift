import ArgumentParser
import CLIKit
import FHIR
import FHIRAPI
import SupplyChainContract

extension PackCommand {
    struct Verify: AsyncParsableCommand {
        static let configuration = PackCommand.configuration(
            "verify", "Verify a pack; exits with 1 unless it is genuine.",
            example: "'(01)09521234543213(21)S1(10)L7(17)300600'")

        @Argument(help: "The pack's DataMatrix string or Digital Link.") var code: String
        @OptionGroup var connection: Connection

        func run() async throws {
            let pack: Verification = try await connection.ask("verify", PackRequest(code: code))
            connection.show(pack.lines)
            if pack.verdict != .genuine { throw QuietExit(status: .checkFailed) }
        }
    }

    struct Trace: AsyncParsableCommand {
        static let configuration = PackCommand.configuration(
            "journey", "Show a pack's events and temperatures at all its holders.",
            example: "'(01)09521234543213(21)S1'")

        @Argument(help: "The pack's DataMatrix string or Digital Link.") var code: String
        @OptionGroup var connection: Connection

        func run() async throws {
            let journey: Journey = try await connection.ask(
                "journey?code=\(SearchLinks.encoded(code))")
            var lines =
                journey.pack.lines + journey.steps.map { "\($0.time)  \($0.member)  \($0.words)" }
            let values = journey.temperatures.map(\.celsius)
            if let low = values.min(), let high = values.max() {
                lines.append(
                    "\(Counted.text(values.count, "reading")) from \(low) to \(high) °C"
                        + (journey.product?.range.map { "; storage range \($0)" } ?? ""))
            }
            connection.show(lines + journey.unreachable.map { "\($0) cannot be reached" })
        }
    }

    struct Stock: AsyncParsableCommand {
        static let configuration = PackCommand.configuration(
            "stock", "List this member's packs by lot, with expiry and waste.", example: "--json")

        @OptionGroup var connection: Connection

        func run() async throws {
            let answer: [String: [StockLine]] = try await connection.ask("stock")
            let lines = answer["lots", default: []].map { lot in
                let others = [
                    (lot.blocked, "unusable"), (lot.incoming, "incoming"),
                    (lot.outgoing, "outgoing"),
                    (lot.dispensed, "dispensed"), (lot.destroyed, "destroyed"),
                ].filter { $0.0 > 0 }.map { ", \($0.0) \($0.1)" }
                let reason = lot.recallReason.map { " (\($0))" } ?? ""
                return "\(lot.expiry)  \(lot.title)  \(lot.status.rawValue)\(reason)  "
                    + "\(lot.available) available\(others.joined())"
            }
            connection.show(lines, orElse: "no packs")
        }
    }

    struct Shipments: AsyncParsableCommand {
        static let configuration = PackCommand.configuration(
            "shipments", "List the shipments in transit from and to this member.", example: "--json"
        )

        @OptionGroup var connection: Connection

        func run() async throws {
            let answer: [String: [ShipmentLine]] = try await connection.ask("shipments")
            let lines = answer["shipments", default: []].map {
                "\($0.id)  \($0.shippedAt)  \(Counted.text(Int($0.packs), "pack")) "
                    + ($0.isIncoming ? "from \($0.from)" : "to \($0.to)")
            }
            connection.show(lines, orElse: "nothing is in transit")
        }
    }
}

extension Verification {
    fileprivate var lines: [String] {
        let place = holder.map {
            "held by \($0)" + (shippedTo.map { ", in transit to \($0)" } ?? "")
        }
        return [message, [product, code, place].compactMap { $0 }.joined(separator: "  ")]
    }
}
