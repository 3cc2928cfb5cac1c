import CFeatureFiles
import CairnKit
import ProgramsContract

extension DemoCommerce {
    /// The manufacturer and the pharmacy deploy `Examples/Rebate` on their channel, and both sign
    /// the last quarter's terms, deliveries and rebate.
    func setUpRebate(channel: String) async throws {
        try await layout.step("rebate") {
            let seller = try layout.client(.manufacturer)
            let buyer = try layout.client(.pharmacy)
            let code = Array(UnsafeBufferPointer(start: cairn_rebate, count: cairn_rebate_count))
            try await submit(.upload(code: code), on: channel, by: seller)
            try await submit(
                .deploy(name: "rebate", version: 1, code: .sha256(code)), on: channel, by: seller,
                with: buyer.wallet)
            let parties = [seller, buyer].compactMap(\.wallet.member?.description)
                .joined(separator: " ")
            for (method, input) in [
                ("agree", "q1 \(parties) EUR 1999 1000:250 5000:400"),
                ("deliver", "q1 A-1 1020"), ("deliver", "q1 A-2 5193"), ("settle", "q1 496791"),
            ] {
                let call = ProgramCommand.call(
                    name: "rebate", method: method, input: Array(input.utf8))
                // A node refuses a call that depends on one that it has not yet applied.
                try await catchUp(.manufacturer, with: .pharmacy, on: channel)
                try await submit(call, on: channel, by: seller)
                try await catchUp(.pharmacy, with: .manufacturer, on: channel)
                try await submit(call, on: channel, by: buyer)
            }
        }
    }

    private func submit(
        _ command: ProgramCommand, on channel: String, by author: DemoClient,
        with approver: Wallet? = nil
    ) async throws {
        try await author.with { client in
            var act = CollectedAct(
                StampedIntent.intent(
                    contract: Contracts.Name.programs.rawValue, command: command.bytes,
                    channel: channel, wallet: author.wallet,
                    nowMs: await client.stampClock(channel)(), nonce: Fresh.identifier()))
            try act.stamp(with: author.wallet)
            if let approver { try act.stamp(with: approver) }
            do {
                _ = try await client.submit([StampedIntent(act)], channel: channel)
            } catch let error as ClientError {
                // An interrupted start may have come this far.
                guard error.code == "version-conflict" || error.code.hasPrefix("refused-already-")
                else { throw error }
            }
        }
    }
}
