package import CairnKit
import SupplyChainContract

extension SupplyChainFeature: PageContributor {
    package static let assets = [
        "packs.css": Asset.File(PackageResources.packs_css, "text/css; charset=utf-8")
    ]

    /// Administrators may use the pages too, but are not led to them.
    private static func worksHere(_ caller: Caller) -> Bool {
        caller.holds(.supplyChainOfficer) || caller.holds(.pharmacist)
    }

    package static func navigation(for caller: Caller, _ handlers: Handlers) -> [PageLink] {
        guard worksHere(caller) else { return [] }
        return [
            PageLink(localized("Verify a pack"), "/packs"),
            PageLink(localized("Stock"), "/packs/stock"),
        ]
            + (caller.holds(.supplyChainOfficer)
                ? [PageLink("Recall", PackAction.recall.path)] : [])
    }

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        guard case .home = slot, let caller = call.caller, worksHere(caller),
            caller.member == handlers.node.identity.member
        else { return nil }
        let service = handlers.node.supplyChain
        let nowMs = handlers.clock()
        let shipments = try await service.listedShipments()
        let recalls = try await service.listedStock { lot, holding in
            let left = holding.available + holding.coldChainBroken + holding.held + holding.incoming
            return lot.recalledMs != 0 && (left > 0 || nowMs < lot.recalledMs + recallShownMs)
        }
        return { html in
            html.styleSheet("packs.css")
            html.recalls(recalls)
            html.shipments(shipments)
            if caller.holds(.supplyChainOfficer) { html.packActions(for: caller) }
        }
    }

    /// How long a recall stays on the home page of a member that has none of its packs left.
    private static let recallShownMs = Duration.days(30).ms
}

extension PackPages {
    /// GET /packs/stock
    func packStockPage() async throws -> Response {
        let service = try service
        let caller = try caller
        let lots = try await service.stock()
        let recalls = try await service.listedStock { lot, _ in lot.recalledMs != 0 }
        let shipments = try await service.listedShipments()
        let warnings = try service.outdatedChannels().map(PackRoutes.Stock.warning)
        let channel = service.channelName
        let others = try service.everywhere().map(\.channelName).filter { $0 != channel }
        return await page(title: channel.map { "Stock on \($0)" } ?? "Stock") { html in
            html.styleSheet("packs.css")
            html.packActions(for: caller, on: channel, others: others)
            for text in warnings { html.paragraph(ConsolePage.sentence(text), style: "alert") }
            html.recalls(recalls)
            if !shipments.isEmpty { html.shipments(shipments) }
            html.section("Expires within \(SupplyChain.soonDays) days", id: "expiring") { html in
                html.lots(
                    lots.filter { $0.status == .expiresSoon && $0.available > 0 },
                    [("Available", \.available)], empty: "Nothing in stock expires that soon.")
            }
            html.section("In stock", id: "stock") { html in
                html.lots(
                    lots.filter { $0.available + $0.incoming + $0.outgoing + $0.dispensed > 0 },
                    [
                        ("Available", \.available), ("Incoming", \.incoming),
                        ("Outgoing", \.outgoing),
                        ("Dispensed", \.dispensed),
                    ], empty: "Packs appear here once they are commissioned or shipped to you.")
            }
            if lots.contains(where: { $0.held > 0 }) {
                html.section("On hold", id: "held") { html in
                    html.lots(
                        lots.filter { $0.held > 0 }, [("Stolen, damaged or quarantined", \.held)],
                        empty: "")
                }
            }
            html.section("Wasted", id: "wasted") { html in
                html.lots(
                    lots.filter { $0.wasted > 0 },
                    [
                        ("Unusable", \.blocked), ("Of these, cold chain broken", \.coldChainBroken),
                        ("Destroyed", \.destroyed),
                    ], empty: "No pack has expired, been recalled, spoilt or destroyed here.")
            }
        }
    }
}

extension HTML {
    fileprivate mutating func packActions(
        for caller: Caller, on channel: String? = nil, others: [String?] = []
    ) {
        let shown: [PackAction] = [
            .register, .commission, .aggregate, .unpack, .ship, .receive, .temperature, .hold,
            .release, .destroy,
        ]
        element("p", [("class", "buttons pack-actions")]) { html in
            for action in shown where !action.roles.isDisjoint(with: caller.roles) {
                html.linkButton(action.title, action.path(on: channel))
            }
            html.linkButton("Events", "/packs/events")
            if !others.isEmpty {
                html.linkButton(PackAction.move.title, PackAction.move.path(on: channel))
            }
            for other in others {
                html.linkButton(
                    "Stock on \(other ?? CairnNode.channel)",
                    PackPages.link("/packs/stock", on: other))
            }
        }
    }

    fileprivate mutating func recalls(_ lots: [StockLine]) {
        let items = lots.map { lot in
            WorkItem(
                lot.title, path: PackPages.link("/packs/stock", on: lot.channel) + "#wasted",
                detail: [lot.recallReason, lot.dispensed > 0 ? "\(lot.dispensed) dispensed" : nil]
                    .compactMap { $0 }.joined(separator: " · "),
                badge: lot.blocked > 0 ? "\(lot.blocked) to set aside" : "None in stock",
                isUrgent: lot.blocked > 0)
        }
        section("Recalls", id: "recalls", listing: items)
    }

    fileprivate mutating func shipments(_ shipments: [ShipmentLine]) {
        section("Shipments", id: "shipments") { html in
            guard !shipments.isEmpty else {
                return html.paragraph("Nothing is on its way to or from you.", style: "quiet")
            }
            html.element("ul", [("class", "shipments")]) { html in
                for shipment in shipments { html.element("li") { $0.shipment(shipment) } }
            }
        }
    }

    private mutating func shipment(_ shipment: ShipmentLine) {
        element("div") { html in
            html.element("strong", shipment.title)
            for lot in shipment.contents ?? [] {
                html.element("p") { html in
                    html.text("\(lot.packs) × \(lot.title), expiry \(FHIRTime.words(lot.expiry))")
                    for words in lot.warnings {
                        html.text(" ")
                        html.status(
                            words.prefix(1).uppercased() + words.dropFirst(), isUrgent: true)
                    }
                }
            }
            if shipment.contents == nil {
                html.paragraph(ConsolePage.sentence(ShipmentLine.unknown), style: "alert")
            }
            html.element("span", [("class", "quiet")]) { html in
                html.text(shipment.channel.map { "Shipped on the channel \($0), " } ?? "Shipped ")
                html.time(ms: Instant.parse(shipment.shippedAt) ?? 0)
            }
        }
        if shipment.isIncoming {
            postButton(
                "Receive", action: PackAction.receive.path(on: shipment.channel),
                values: ["shipment": shipment.id],
                isPrimary: true)
        }
        postButton(
            shipment.isIncoming ? "Refuse" : "Take back",
            action: PackAction.cancel.path(on: shipment.channel),
            values: ["shipment": shipment.id])
    }

    fileprivate mutating func lots(
        _ lots: [StockLine], _ columns: [(String, KeyPath<StockLine, Int64>)], empty: String
    ) {
        guard !lots.isEmpty else { return element("p", [("class", "quiet")], empty) }
        let headings = ["Product and lot", "Expiry"] + columns.map(\.0)
        table([("class", "lots")], columns: headings) { html in
            for lot in lots { html.element("tr") { $0.cells(of: lot, columns) } }
        }
    }

    private mutating func cells(of lot: StockLine, _ columns: [(String, KeyPath<StockLine, Int64>)])
    {
        element("th", [("scope", "row")]) { html in
            html.text(lot.title + " ")
            if lot.status == .recalled || lot.status == .expired {
                let word = lot.status == .recalled ? "Recalled" : "Expired"
                html.element("span", [("class", "badge urgent")], word)
            }
            html.element("span", [("class", "quiet")], lot.gtin.map { "GTIN \($0)" } ?? "")
        }
        element("td", [("data-name", "Expiry")], FHIRTime.words(lot.expiry))
        for (name, count) in columns {
            element("td", [("class", "figures"), ("data-name", name)], "\(lot[keyPath: count])")
        }
    }
}
