import CairnKit

/// The manufacturer and the pharmacy trade a lot of which no other member sees the size.
extension DemoCommerce {
    private static let channel = "trade"
    private static let lot = DemoLot(
        number: "AT2050", product: .atorvastatin, expiryDays: 600, shipped: 120,
        recipient: .pharmacist, box: ("095287310000000034", ["18.5", "19.2", "20.1"]),
        channel: channel)

    /// Runs once the demo is ready.
    func setUpPrivateTrade() async throws {
        try await layout.step("private-channel") {
            try await agree(at: .manufacturer, with: .pharmacy)
            try await agree(at: .pharmacy, with: .manufacturer)
        }
        try await layout.step("private-lot") {
            try await catchUp(.manufacturer, with: .pharmacy)
            try await supply(Self.lot)
        }
        try await setUpRebate(channel: Self.channel)
    }

    private func agree(at member: DemoMember, with partner: DemoMember) async throws {
        try await catchUp(member, with: .hospital)
        let stock = try await layout.client(member)
            .get("/api/v1/packs/stock?channel=\(Self.channel)")
        guard stock == nil else { return }
        try await layout.run(
            ["channel", "create", Self.channel, "--member", partner.name], at: member)
    }
}
