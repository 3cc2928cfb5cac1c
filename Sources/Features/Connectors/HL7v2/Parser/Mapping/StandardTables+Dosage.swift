extension StandardTables {
    /// The tables of a Dosage. They are applied to each TQ1, which are the steps of a taper.
    static let dosages = """
        [encoded-dosage]
        text = RXE-7.2
        text = RXE-7 as lines
        \(dose(least: "RXE-3", most: "RXE-4", unit: "RXE-5"))
        doseAndRate.rateQuantity = RXE-23 RXE-24
        additionalInstruction = RXE-21
        additionalInstruction = RXE-22 as dose-period
        \(timing)
        \(timing(in: "RXE-1", "unless TQ1"))
        \(timing(in: "ORC-7", "unless TQ1 unless RXE-1"))

        [requested-dosage]
        text = RXO-7.2
        text = RXO-7 as lines
        \(dose(least: "RXO-2", most: "RXO-3", unit: "RXO-4"))
        doseAndRate.rateQuantity = RXO-21 RXO-22
        additionalInstruction = RXO-6
        additionalInstruction = RXO-17 as dose-period
        \(timing)
        \(timing(in: "ORC-7", "unless TQ1"))

        [dose-period]
        text = 'Dose is per period:' .

        [dose-count]
        text = 'Quantity each time:' .1 .2.1

        [dose-duration]
        text = 'Duration:' .1 .2.1

        [dose-condition]
        text = 'Condition:' .

        [component]
        text = 'Component:' RXC-2.2 RXC-3 RXC-4.1 if RXC-2.2
        text = 'Component:' RXC-2.1 RXC-3 RXC-4.1
        """

    /// Also the route, which both tables share.
    private static let timing = """
        timing.code = TQ1-3.1 in HL70335
        timing.code.text = TQ1-3.1.1 as lines if TQ1-3.1 = PRN
        timing.repeat.boundsPeriod.start = TQ1-7
        timing.repeat.boundsPeriod.end = TQ1-8 strict
        timing.repeat.count = TQ1-14
        asNeededBoolean = 'true' if TQ1-3.1 = PRN
        asNeededBoolean = 'true' if TQ1-9 = PRN
        additionalInstruction = TQ1-2 as dose-count unless TQ1-2 = 1 unless TQ1-2.2
        additionalInstruction = TQ1-6 as dose-duration
        additionalInstruction = TQ1-10 as dose-condition
        patientInstruction = TQ1-11
        route = RXR-1 in HL70162
        site = RXR-2 in HL70550
        """

    /// TQ1-2 is the dose of its step if it has the ordered dose's unit, or no dose is ordered. In
    /// another unit, such as tablets, it is an instruction.
    private static func dose(least: String, most: String, unit: String) -> String {
        let isStep = "TQ1-2.2 is \(unit)"
        return """
            doseAndRate.doseRange.low = \(least) \(unit) if \(most) unless \(isStep)
            doseAndRate.doseRange.high = \(most) \(unit) unless \(isStep)
            doseAndRate.doseQuantity = TQ1-2.1 TQ1-2.2 if \(isStep)
            doseAndRate.doseQuantity = TQ1-2.1 TQ1-2.2 if TQ1-2.2 unless \(least) unless \(most)
            doseAndRate.doseQuantity = \(least) \(unit) unless \(most)
            additionalInstruction = TQ1-2 as dose-count if TQ1-2.2 if \(least) unless \(isStep)
            """
    }

    /// The timing of a field of type TQ, which TQ1 replaced in version 2.5.
    private static func timing(in field: String, _ condition: String) -> String {
        [
            "timing.code = \(field).2.1 in HL70335",
            "timing.repeat.boundsPeriod.start = \(field).4.1",
            "timing.repeat.boundsPeriod.end = \(field).5.1 strict",
            "asNeededBoolean = 'true' if \(field).2 = PRN",
            "asNeededBoolean = 'true' if \(field).6 = PRN",
            "additionalInstruction = \(field).1 as dose-count unless \(field).1 = 1",
            "additionalInstruction = \(field).3 as dose-duration",
            "additionalInstruction = \(field).7 as dose-condition",
            "patientInstruction = \(field).8",
        ].map { "\($0) \(condition)" }.joined(separator: "\n")
    }
}
