import CairnKit

/// The English and Latin of prescriptions, and some Spanish, apart from the names of medicines.
enum Vocabulary {
    static let synonyms = table(
        """
        mg: mgs milligram milligrams; g: gm gram grams gramme grammes; ml: mls cc millilitre
        millilitres milliliter milliliters; mcg: ug microgram micrograms microg; kg: kilogram kilo;
        unit: units iu u unt; tablet: tablets tab tabs tbl caplet caplets pill pills; capsule:
        capsules cap caps; puff: puffs actuat actuation actuations inhalations; drop: drops gtt;
        patch: patches; suppository: suppositories supp; sachet: sachets; spray: sprays; dose:
        doses; pen: pens; vial: vials; syringe: syringes; ampoule: ampoules ampule; application:
        applications; minute: minutes min mins; hour: hours h hr hrs; day: days d; week: weeks wk
        wks; month: months; x: times time; /: per; every: q each; max: maximum most exceed
        exceeding; 1: one; 2: two; 3: three; 4: four; 5: five; 6: six; 7: seven; 8: eight; 9: nine;
        10: ten; 12: twelve; 20: twenty; 1 x: once; 2 x: twice; 3 x: thrice; / day: daily everyday;
        / week: weekly qw qwk qweek; / month: monthly; 1 x / day: od qd qday; 2 x / day: bd bid bds;
        3 x / day: tds tid; 4 x / day: qds qid; every 2 day: qod eod; every 2 week: fortnightly;
        hourly: hrly qh; morning: mornings mane om qam breakfast; noon: midday lunch lunchtime;
        evening: evenings qpm dinner supper; night: nightly nocte bed bedtime hs qhs; meals: meal;
        monday: mon mondays; tuesday: tue tuesdays; wednesday: wed wednesdays; thursday: thu
        thursdays; friday: fri fridays; saturday: sat saturdays; sunday: sundays; hydrochloride:
        hcl; sulfate: sulphate; besylate: besilate; modified: mr sr er xr xl cr la retard extended
        prolonged sustained slow controlled; tablet: comprimido comprimidos tableta tabletas;
        capsule: capsula capsulas
        """
    ).mapValues { $0.split(separator: " ").map(String.init) }

    static let routes = table(
        """
        oral: oral orally po mouth swallow; iv: iv intravenous intravenously vein; im: im
        intramuscular intramuscularly muscle; sc: sc sq subcut subq subcutaneous subcutaneously;
        rectal: rectal rectally pr rectum; inhaled: inhaled inhale inhalation nebulised nebulized;
        topical: topical topically scalp; transdermal: transdermal transdermally patch;
        sublingual: sublingual sublingually sl
        tongue; nasal: nasal intranasal nose nostril; eye: eye eyes ophthalmic; ear: ear ears otic;
        vaginal: vaginal vaginally pv; intrathecal: intrathecal intrathecally intraspinal
        intraventricular; epidural: epidural epidurally
        """)

    /// SNOMED CT, and HL7 v2's table 0162.
    private static let routeCodes = table(
        """
        oral: 26643006 PO; iv: 47625008 IV IVP; im: 78421000 IM; sc: 34206005 SC; rectal: 37161004
        PR; inhaled: 447694001 IH; topical: 6064005 TP; transdermal: 45890007 TD; sublingual:
        37839007 SL; nasal: 46713006 NS; eye: 54485002 OP; ear: 10547007 OT; vaginal: 16857009 VG;
        intrathecal: 72607000 IT; epidural: 404820008 EP
        """)

    /// The routes that a CodeableConcept names, by its codes or its words.
    static func routes(in concept: JSONView) -> [String] {
        concept.items("coding").compactMap { routeCodes[$0["code"]?.string ?? ""] }
            + Tokens(concept.concept ?? "").items.compactMap { routes[$0] }
    }

    /// The routes by which little of a `local` medicine is absorbed.
    static let localRoutes = set("topical eye ear")
    static let parenteralRoutes = set("iv im sc intrathecal epidural")

    /// The first that a text has a word of is its form: a solution for injection is an injection.
    static let forms: [(name: String, route: String?, words: Set<String>)] = [
        ("inhaler", "inhaled", set("inhaler mdi hfa")),
        (
            "injection", "injected",
            set("injection injectable inj infusion pen vial syringe ampoule injector cartridge")
        ),
        ("patch", "transdermal", set("patch transdermal")),
        ("suppository", "rectal", ["suppository"]), ("tablet", "oral", ["tablet"]),
        ("capsule", "oral", ["capsule"]), ("cream", "topical", ["cream"]),
        ("ointment", "topical", ["ointment"]), ("gel", "topical", ["gel"]),
        ("lotion", "topical", ["lotion"]), ("shampoo", "topical", ["shampoo"]),
        ("drops", nil, ["drop"]), ("spray", nil, ["spray"]),
        ("nebuliser liquid", "inhaled", set("nebuliser nebulizer nebules")),
        ("liquid", nil, set("liquid solution suspension susp syrup elixir")),
        ("powder", nil, set("powder granules sachet")),
    ]

    /// Part of a name only where they stand next to an ingredient: losartan potassium.
    static let salts = set(
        """
        acetate axetil besylate bisulfate bitartrate bromide calcium carbonate cilexetil citrate
        dihydrate dipropionate etexilate fumarate furoate hyclate hydrobromide hydrochloride
        magnesium maleate mesylate monohydrate oxalate phosphate potassium propionate sodium
        succinate sulfate tartrate trihydrate valerate
        """)

    /// Words of directions that change neither amount nor frequency.
    static let asides = set(
        """
        , ; - + a after an and anxiety apply as at be before bolus both breakthrough breath by chew
        continuous cough diluted dose empty loading modified push slowly undiluted
        fever food for give given glass headache if in infection inject insert into meals nausea
        necessary needed of on only pain prn required route short skin sleep stomach take taken the
        thinly to under use via water wheeze when whole with without
        """
    ).union(routes.keys).union(forms.flatMap(\.words)).union([""])

    /// Words in the text of a product or an allergy that name no substance.
    static let fillers = set(
        """
        % adverse allergic allergies allergy anaphylaxis angioedema auto chewable class coated
        containing delayed disorder dispersible divided drug drugs dry ec effervescent enteric film
        finding gastro hard hives hypersensitivity immediate intolerance itching medication
        medicinal medicine medicines meq metered mild mmol moderate or pack pre filled precisely
        prefilled product rash reaction release resistant severe soft soluble stat substance
        swelling system urticaria
        """
    ).union(asides).union(synonyms.values.joined()).subtracting(salts)

    static func set(_ text: String) -> Set<String> {
        Set(text.split(whereSeparator: \.isWhitespace).map(String.init))
    }

    /// From `meaning: word word; …`, the meaning of each word.
    private static func table(_ text: String) -> [String: String] {
        var meanings = [String: String]()
        for entry in text.split(separator: ";").map({ $0.split(separator: ":") }) {
            let meaning = entry[0].split(whereSeparator: \.isWhitespace).joined(separator: " ")
            for word in set(String(entry[1])) { meanings[word] = meaning }
        }
        return meanings
    }
}
