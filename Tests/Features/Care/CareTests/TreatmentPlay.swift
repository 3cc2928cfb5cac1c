import CairnKit
import TestSupport
import Testing

@testable import NodeTestSupport

/// One patient's random history, played in the console and in `TreatmentModel`.
///
/// Time passes in whole days, so everything happens a little after nine in the morning.
struct TreatmentPlay {
    typealias Act = TreatmentModel.Act

    /// One bed, and two people of each profession.
    struct Ward {
        let network: TestNetwork
        let bed: String
        let doctors, nurses, pharmacists: [TestPerson]

        init(_ network: TestNetwork) async throws {
            let site = network[0]
            let nurse = try await site.enrol(.nurse)
            try await nurse.save("/care/beds", ["names": "A1"])
            self.network = network
            bed = try await nurse.id(of: "Location?name=A1")
            doctors = try await [
                site.enrol(.practitioner, name: "Dr. Osei"),
                site.enrol(.practitioner, name: "Dr. Lund"),
            ]
            nurses = try await [nurse, site.enrol(.nurse)]
            pharmacists = try await [site.enrol(.pharmacist), site.enrol(.pharmacist)]
        }
    }

    /// An ingredient as it is prescribed to this patient.
    struct Medicine {
        /// The generic name and a brand, which take turns.
        var names: [String]
        let tabletMg: Int
        let dosesMg: (low: Int, high: Int)
        var model: TreatmentModel
        /// The ids of its prescriptions, the newest last.
        var orders = [String]()

        var product: String { "\(names[0]) \(tabletMg) mg tablets" }
        var doseMg: Int { model.isHighDose ? dosesMg.high : dosesMg.low }
        var otherDoseMg: Int { model.isHighDose ? dosesMg.low : dosesMg.high }

        func isNamed(in text: String) -> Bool { names.contains { text.contains($0) } }

        /// The tablets in one supply.
        func quantity(ofDoseMg dose: Int) -> Int {
            switch model.plan {
            case .longTerm(let everyDays): dose / tabletMg * TreatmentModel.supplyDays / everyDays
            case .course(let days): dose / tabletMg * days
            case .stat: dose / tabletMg
            }
        }
    }

    static let dayMs: Int64 = 86_400_000
    /// What is typed wherever a form asks why.
    private static let reason = "As agreed on the ward"

    let ward: Ward
    let patient: String
    var random: SeededGenerator
    var medicines: [Medicine]
    /// What has happened, for a failure's message.
    var story = [String]()
    private(set) var startMs: Int64 = 0

    var chart: String { "/care/patients/\(patient)" }

    /// Any four histories in a row have all pairs of a long and a short treatment.
    init(_ history: SeededCase, on ward: Ward) {
        let long = [
            Medicine(
                names: ["Amlodipine", "Norvasc"], tabletMg: 5, dosesMg: (5, 10),
                model: TreatmentModel(.longTerm(everyDays: 1))),
            Medicine(
                names: ["Methotrexate", "Trexall"], tabletMg: 5, dosesMg: (10, 15),
                model: TreatmentModel(.longTerm(everyDays: 7))),
        ]
        let short = [
            Medicine(
                names: ["Azithromycin", "Zithromax"], tabletMg: 250, dosesMg: (250, 500),
                model: TreatmentModel(.course(days: 3))),
            Medicine(
                names: ["Dexamethasone"], tabletMg: 2, dosesMg: (4, 8),
                model: TreatmentModel(.stat)),
        ]
        self.ward = ward
        patient = "p\(history.number)"
        random = history.random
        medicines = [long[history.number % 2], short[history.number / 2 % 2]]
    }

    /// Most patients already take their long-term medicine.
    mutating func admit() async throws {
        let nowMs = Int64(ward.network.nowMs)
        startMs = nowMs - nowMs % Self.dayMs + Self.dayMs + 9 * 3_600_000
        try await ward.network.pass(ms: startMs - nowMs)
        let person = """
            {"resourceType":"Patient","id":"\(patient)","name":[{"family":"Reed"}],
            "gender":"male","birthDate":"1980-02-03"}
            """
        let reply = try await ward.doctors[0].put("/fhir/Patient/\(patient)", json: person)
        try require(reply.status < 300, reply.text)
        if Int.random(in: 0..<4, using: &random) > 0 {
            try await perform(.prescribe, on: 0, by: 0)
            try await checkList()
        }
        try await ward.network.pass(days: 1)
        for place in medicines.indices { medicines[place].model.admit() }
        story.append("admitted on the next day")
        let admission = ["bed": ward.bed, "reason": "Fall", "clinician": "\(ward.doctors[0].id)"]
        try await ward.nurses[0].save(chart + "/bed", admission)
    }

    /// Time passes, or somebody acts, or two people do at once.
    mutating func step() async throws {
        let place = Int.random(in: medicines.indices, using: &random)
        let acts = medicines[place].model.acts
        let kind = Int.random(in: 0..<10, using: &random)
        guard kind >= 2, let act = acts.randomElement(using: &random) else {
            return try await passDays()
        }
        let person = Int.random(in: 0..<2, using: &random)
        let otherPlace = kind == 9 ? 1 - place : place
        let otherActs = medicines[otherPlace].model.acts
        guard kind >= 6, act != .prescribe, act != .decide,
            let other = otherActs.randomElement(using: &random)
        else {
            try await perform(act, on: place, by: person)
            return
        }

        let form = try await open(act, on: place, by: person)
        let wasSaved = try await perform(other, on: otherPlace, by: 1 - person)
        if wasSaved, otherPlace == place, other.outdates(act) {
            try await submit(outdated: form, of: act)
        } else if medicines[place].model.acts.contains(act) {
            try await submit(form, of: act, on: place)
        } else if act == .dispense {
            let reply = try await form.send()
            try require(reply.status != 204, "more was dispensed than prescribed")
        }
    }

    private mutating func passDays() async throws {
        let days = [1, 1, 1, 2, 6, 7, 30].randomElement(using: &random) ?? 1
        story.append("\(days) days pass")
        try await ward.network.pass(days: Int64(days))
        for place in medicines.indices {
            for _ in 0..<days { medicines[place].model.passDay() }
        }
    }

    /// - Returns: whether it was saved.
    @discardableResult
    private mutating func perform(_ act: Act, on place: Int, by person: Int) async throws -> Bool {
        let form = try await open(act, on: place, by: person)
        return try await submit(form, of: act, on: place)
    }

    // MARK: Opening a form

    /// The form, filled in and one click from being saved.
    private mutating func open(_ act: Act, on place: Int, by person: Int) async throws -> OpenForm {
        if act == .prescribe { medicines[place].names.reverse() }
        let medicine = medicines[place]
        let order = medicine.orders.last ?? ""
        let doctor = ward.doctors[person]
        story.append("\(medicine.names[0]): person \(person) opens \(act)")
        switch act {
        case .prescribe, .change, .renew: return try await review(act, of: medicine, by: doctor)
        case .give, .giveAnotherDose, .withhold:
            return try await round(act, of: medicine, by: ward.nurses[person])
        case .hold, .resume, .stop:
            let page = try await doctor.get("\(chart)/\(act)?medicine=MedicationRequest/\(order)")
            var form = try OpenForm("\(chart)/\(act)", in: page, of: doctor)
            if act != .resume { form["reason"] = Self.reason }
            return form
        case .decide:
            let page = try await doctor.get(chart + "/omitted")
            var form = try OpenForm(chart + "/omitted", in: page, of: doctor)
            for id in medicine.orders where page.shows("decision-\(id)") {
                form["decision-\(id)"] = Self.reason
            }
            return form
        case .dispense:
            let pharmacist = ward.pharmacists[person]
            let page = try await pharmacist.get("/pharmacy?prescription=\(order)")
            var form = try OpenForm("/pharmacy?prescription=", in: page, of: pharmacist)
            form["product"] = medicine.product
            return form
        }
    }

    /// A change and a renewal leave the rest as the panel suggests it.
    private func review(_ act: Act, of medicine: Medicine, by doctor: TestPerson) async throws
        -> OpenForm
    {
        let query = act == .prescribe ? "write=medicine" : "\(act)=\(medicine.orders.last ?? "")"
        let page = try await doctor.get("/patients/\(patient)?\(query)")
        var form = try OpenForm("/consultation", in: page, of: doctor)
        var typed = [String: String]()
        if act == .prescribe {
            typed = Self.schedule(of: medicine.model.plan)
            typed["medication"] = medicine.product
            typed["doseUnit"] = "mg"
            typed["route"] = "26643006"
            typed["unit"] = "tablets"
        }
        if act != .renew {
            typed["dose"] = "\(medicine.otherDoseMg)"
            typed["quantity"] = "\(medicine.quantity(ofDoseMg: medicine.otherDoseMg))"
        }
        if act == .change { typed["changeReason"] = Self.reason }
        for (name, value) in typed { form["medicine0." + name] = value }
        let reply = try await form.send()
        try require(reply.status == 200, "no review: \(Self.problem(in: reply))")
        form = try form.returned(in: reply)
        form.confirm()
        return form
    }

    private static func schedule(of plan: TreatmentModel.Plan) -> [String: String] {
        switch plan {
        case .longTerm(let everyDays):
            [
                "frequency": everyDays == 1 ? "QD" : "Q1W", "days": "\(TreatmentModel.supplyDays)",
                "repeats": "\(TreatmentModel.repeats)",
            ]
        case .course(let days): ["frequency": "QD", "days": "\(days)"]
        case .stat: ["frequency": "ONCE"]
        }
    }

    private func round(_ act: Act, of medicine: Medicine, by nurse: TestPerson) async throws
        -> OpenForm
    {
        let page = try await nurse.get(chart + "/round")
        var form = try OpenForm(chart + "/round", in: page, of: nurse)
        let prefix = "order-\(medicine.orders.last ?? "")."
        let dose = form[prefix + "dose"]
        try require(dose == "\(medicine.doseMg) mg", "the round suggests “\(dose)”")
        form[prefix + "outcome"] = act == .withhold ? "Withheld" : "given"
        form[prefix + "reason"] = Self.reason
        if act == .giveAnotherDose { form[prefix + "dose"] = "\(medicine.otherDoseMg) mg" }
        return form
    }

    // MARK: Submitting it

    /// A nurse who is asked about the amount or the last dose does not give it.
    ///
    /// - Returns: whether it was saved.
    @discardableResult
    private mutating func submit(_ opened: OpenForm, of act: Act, on place: Int) async throws
        -> Bool
    {
        let model = medicines[place].model
        var form = opened
        var reply = try await send(form, of: act)
        // A colleague's act that leaves the form valid may still be worth telling.
        if reply.shows(#"id="changed""#) {
            form = try form.returned(in: reply)
            reply = try await form.send()
        }
        if act == .give || act == .giveAnotherDose {
            let isQuestioned = reply.shows("check that another is due")
            let differs = reply.shows("is not the prescribed")
            let problem = Self.problem(in: reply)
            try require(model.plan == .stat || isQuestioned == model.isTooSoon, "asked: \(problem)")
            try require(differs == (act == .giveAnotherDose), "compared: \(problem)")
            if differs || model.isTooSoon { return false }
        }
        try await finish(form, after: reply)
        medicines[place].model.apply(act)
        return true
    }

    private mutating func submit(outdated form: OpenForm, of act: Act) async throws {
        let reply = try await send(form, of: act)
        let isRefused = act == .dispense && reply.shows("cannot be dispensed")
        try require(
            reply.shows(#"id="changed""#) || isRefused,
            "the change is not shown: \(Self.problem(in: reply))")
        if [Act.change, .hold, .stop].contains(act) {
            try require(reply.shows(Self.reason), "the typing is lost")
        }
    }

    /// A form's time has no fractions of a second, and must come after the act before it.
    private mutating func send(_ form: OpenForm, of act: Act) async throws -> TestReply {
        story.append("  \(act) is submitted")
        try await ward.network.pass(ms: 2_000)
        return try await form.send()
    }

    /// Answers what a form asks until it is saved.
    ///
    /// - Returns: the path that follows.
    @discardableResult
    func finish(_ sent: OpenForm, after first: TestReply) async throws -> String {
        var form = sent
        var reply = first
        for _ in 0..<3 where reply.status != 204 {
            form = try form.returned(in: reply)
            form.confirm()
            reply = try await form.send()
        }
        try require(reply.status == 204, "not saved: \(Self.problem(in: reply))")
        return reply.location ?? ""
    }

    private static func problem(in reply: TestReply) -> String {
        let alerts = reply.text.pieces(from: #"role="alert""#, to: "</div>").map(\.withoutTags)
        return "\(reply.status) \(alerts)"
    }

    /// Ends the history at its first fault, since all that follows would differ too.
    func require(_ holds: Bool, _ fault: String, at place: SourceLocation = #_sourceLocation) throws
    {
        try #require(holds, "\(fault)", sourceLocation: place)
    }
}
