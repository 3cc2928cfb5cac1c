import CairnKit

/// A medicine that the demo's manufacturer makes.
struct DemoProduct: Sendable {
    /// GS1 keeps the prefix 952 for examples.
    let gtin: String
    let name: String
    let atc: String
    var isRefrigerated = false

    static let atorvastatin = DemoProduct(
        gtin: "09528731000010", name: "Atorvastatin 20 mg, 30 tablets", atc: "C10AA05")
    static let insulin = DemoProduct(
        gtin: "09528731000027", name: "Insulin glargine 100 units/mL, 5 pens", atc: "A10AE04",
        isRefrigerated: true)
    static let salbutamol = DemoProduct(
        gtin: "09528731000034", name: "Salbutamol 100 µg inhaler", atc: "R03AC02")
}

/// A production lot, and the part of it that is shipped.
struct DemoLot: Sendable {
    let number: String
    let product: DemoProduct
    let expiryDays: Int
    let shipped: Int
    let recipient: DemoUser
    var isReceived = true
    /// The SSCC of the cool box, and its logger's readings in °C, one an hour.
    var box: (sscc: String, readings: [String])?
    /// How many packs the recipient has destroyed.
    var wasted = 0
    var channel = DemoClient.channel

    /// Packs of each lot that stay with the manufacturer.
    static let kept = 10

    static let atorvastatin = DemoLot(
        number: "AT2041", product: .atorvastatin, expiryDays: 540, shipped: 12,
        recipient: .pharmacist)
    static let insulin = DemoLot(
        number: "IG7730", product: .insulin, expiryDays: 400, shipped: 6, recipient: .pharmacist,
        box: ("095287310000000010", ["4.1", "4.4", "5.2", "6.3", "6.9", "5.8", "5.0", "4.6"]))

    static let all = [
        atorvastatin, insulin,
        DemoLot(
            number: "SB1187", product: .salbutamol, expiryDays: 21, shipped: 8,
            recipient: .pharmacist, wasted: 2),
        DemoLot(
            number: "SB1302", product: .salbutamol, expiryDays: 700, shipped: 20,
            recipient: .pharmacist, isReceived: false),
        DemoLot(
            number: "IG7731", product: .insulin, expiryDays: 400, shipped: 4,
            recipient: .hospitalPharmacist,
            box: ("095287310000000027", ["4.3", "4.9", "7.2", "11.6", "14.8", "9.5", "6.1"])),
        DemoLot(
            number: "AT2042", product: .atorvastatin, expiryDays: 560, shipped: 10,
            recipient: .hospitalPharmacist, isReceived: false),
        DemoLot(
            number: "IG7732", product: .insulin, expiryDays: 420, shipped: 3,
            recipient: .hospitalPharmacist, isReceived: false,
            box: ("095287310000000041", ["5.1", "7.8", "12.4", "9.0"])),
    ]

    /// Pseudorandom in a private lot, and the same in every demo, so that the guide can name one.
    func serial(_ pack: Int) -> String {
        let plain = "\(number)\(1_001 + pack)"
        if channel == DemoClient.channel { return plain }
        return "\(Digest.sha256(Array(plain.utf8)))".prefix(12).uppercased()
    }
}

extension DemoCommerce {
    func setUpSupplyChain() async throws {
        try await concurrently([DemoProduct.atorvastatin, .insulin, .salbutamol]) { product in
            try await layout.step("product-\(product.gtin)") {
                try await layout.client(.supplyOfficer).post(
                    "packs/products",
                    [
                        "gtin": product.gtin, "name": product.name,
                        "minCelsius": product.isRefrigerated ? 2 : nil,
                        "maxCelsius": product.isRefrigerated ? 8 : nil,
                    ])
            }
        }
        try await concurrently(DemoLot.all) { lot in
            try await layout.step("lot-\(lot.number)") { try await supply(lot) }
        }
    }

    /// What a pack's DataMatrix holds.
    func code(_ lot: DemoLot, pack: Int) -> String {
        let expiry = day(lot.expiryDays).replacing("-", with: "").dropFirst(2)
        return "(01)\(lot.product.gtin)(21)\(lot.serial(pack))(10)\(lot.number)(17)\(expiry)"
    }

    func supply(_ lot: DemoLot) async throws {
        func act(
            _ user: DemoUser, _ verb: String, _ members: KeyValuePairs<String, (any JSONWritable)?>
        ) async throws {
            try await layout.client(user)
                .post("packs/\(verb)?channel=\(lot.channel)", members, key: "\(verb)-\(lot.number)")
        }
        // The packs must be in their box before its logger's first reading.
        let shippedHour = -1 - (lot.box?.readings.count ?? 0)
        try await act(
            .supplyOfficer, "commission",
            [
                "gtin": lot.product.gtin, "lot": lot.number, "expiry": day(lot.expiryDays),
                "serials": (0..<lot.shipped + DemoLot.kept).map(lot.serial),
                "time": time(hours: shippedHour - 2),
            ])
        let packs = (0..<lot.shipped).map { code(lot, pack: $0) }
        let goods = lot.box.map { [$0.sscc] } ?? packs
        if let box = lot.box {
            try await act(
                .supplyOfficer, "aggregate",
                ["container": box.sscc, "codes": packs, "time": time(hours: shippedHour - 1)])
        }
        try await act(
            .supplyOfficer, "ship",
            ["codes": goods, "to": lot.recipient.member.name, "time": time(hours: shippedHour)])
        if let box = lot.box {
            let readings = try box.readings.enumerated().map { hour, celsius in
                JSONObject([
                    "time": time(hours: hour - box.readings.count),
                    "celsius": try JSONDocument(parsing: Array(celsius.utf8)).root,
                ])
            }
            try await act(.supplyOfficer, "temperature", ["codes": goods, "readings": readings])
        }
        guard lot.isReceived else { return }
        try await catchUp(lot.recipient.member, with: .manufacturer, on: lot.channel)
        try await act(lot.recipient, "receive", ["codes": goods, "confirm": true])
        if lot.wasted > 0 {
            try await act(lot.recipient, "destroy", ["codes": Array(packs.suffix(lot.wasted))])
        }
    }
}
