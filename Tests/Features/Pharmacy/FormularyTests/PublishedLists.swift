/// Published lists that the starter formulary must cover.
enum PublishedLists {
    /// Ingredients of the WHO Model List of Essential Medicines, without devices and water: GNU
    /// Health's copy of an earlier list, and additions from the 22nd and part of the 23rd.
    static let essentialMedicines = """
        abacavir, abiraterone, acamprosate, acetazolamide, acetic acid, acetylcysteine, \
        acetylsalicylic acid, aciclovir, activated charcoal, adalimumab, albendazole, allopurinol, \
        alteplase, amidotrizoate, amikacin, amiloride, amiodarone, amitriptyline, amlodipine, \
        amodiaquine, amoxicillin, amphotericin B, ampicillin, anastrozole, ansuvimab, anti-D \
        immunoglobulin, antitetanus immunoglobulin, antivenom immunoglobulin, aprepitant, arsenic \
        trioxide, artemether, artesunate, ascorbic acid, asparaginase, atazanavir, atoltivimab, \
        atracurium, atropine, avibactam, azathioprine, azithromycin, barium sulfate, BCG vaccine, \
        beclometasone, bedaquiline, bendamustine, benzathine benzylpenicillin, benznidazole, \
        benzoyl peroxide, benzyl benzoate, benzylpenicillin, betamethasone, bevacizumab, \
        bicalutamide, biperiden, bisoprolol, bleomycin, bortezomib, budesonide, bupivacaine, \
        bupropion, cabergoline, caffeine citrate, calamine, calcipotriol, calcium folinate, \
        calcium gluconate, capecitabine, capreomycin, carbamazepine, carbetocin, carbidopa, \
        carboplatin, cefalexin, cefazolin, cefiderocol, cefixime, cefotaxime, ceftazidime, \
        ceftolozane, ceftriaxone, cefuroxime, chlorambucil, chloramphenicol, chlorhexidine, \
        chlorine base compound, chloroquine, chloroxylenol, chlorphenamine, chlorpromazine, \
        cholecalciferol, cholera vaccine, ciclosporin, cilastatin, ciprofloxacin, cisplatin, \
        cladribine, clarithromycin, clavulanic acid, clindamycin, clofazimine, clomifene, \
        clomipramine, clopidogrel, clotrimazole, cloxacillin, clozapine, coal tar, codeine, \
        colistin, cryoprecipitate, cyclizine, cyclophosphamide, cycloserine, cytarabine, \
        dabigatran, dacarbazine, daclatasvir, dactinomycin, dapsone, darunavir, dasabuvir, \
        dasatinib, daunorubicin, deferasirox, deferoxamine, delamanid, dengue vaccine, \
        desmopressin, dexamethasone, dextran 70, diazepam, diazoxide, didanosine, \
        diethylcarbamazine, digoxin, dihydroartemisinin, diloxanide, dimercaprol, diphtheria \
        antitoxin, diphtheria vaccine, dithranol, docetaxel, docusate sodium, dolutegravir, \
        dopamine, doxorubicin, doxycycline, efavirenz, eflornithine, empagliflozin, emtricitabine, \
        enalapril, enoxaparin, entecavir, ephedrine, epinephrine, ergocalciferol, ergometrine, \
        erlotinib, erythromycin, estradiol cypionate, ethambutol, ethanol, ethinylestradiol, \
        ethionamide, ethosuximide, etonogestrel, etoposide, everolimus, factor IX complex, factor \
        VIII concentrate, fentanyl, ferrous salt, fexinidazole, filgrastim, fluconazole, \
        flucytosine, fludarabine, fludrocortisone, fluorescein, fluorouracil, fluoxetine, \
        fluphenazine, folic acid, fomepizole, formoterol, fosfomycin, fresh frozen plasma, \
        furosemide, gemcitabine, gentamicin, glecaprevir, glibenclamide, gliclazide, glucagon, \
        glucose, glutaral, glyceryl trinitrate, griseofulvin, Haemophilus influenzae type b \
        vaccine, haloperidol, halothane, heparin sodium, hepatitis A vaccine, hepatitis B vaccine, \
        HPV vaccine, human normal immunoglobulin, hydralazine, hydrochlorothiazide, \
        hydrocortisone, hydroxocobalamin, hydroxycarbamide, hydroxychloroquine, hyoscine \
        butylbromide, hyoscine hydrobromide, ibrutinib, ibuprofen, ifosfamide, imatinib, imipenem, \
        indinavir, influenza vaccine, intermediate-acting insulin, intraperitoneal dialysis \
        solution, iodine, iohexol, ipratropium bromide, irinotecan, isoflurane, isoniazid, \
        isosorbide dinitrate, itraconazole, ivermectin, Japanese encephalitis vaccine, kanamycin, \
        ketamine, lactulose, lamivudine, lamotrigine, latanoprost, ledipasvir, lenalidomide, \
        leuprorelin, levamisole, levodopa, levofloxacin, levonorgestrel, levothyroxine, lidocaine, \
        linezolid, lisinopril, lithium carbonate, loperamide, lopinavir, loratadine, lorazepam, \
        losartan, Lugol solution, lumefantrine, maftivimab, magnesium sulfate, mannitol, measles \
        vaccine, mebendazole, medroxyprogesterone acetate, mefloquine, meglumine antimoniate, \
        meglumine iotroxate, melarsoprol, melphalan, meningococcal meningitis vaccine, \
        mercaptopurine, meropenem, mesna, metformin, methadone, methimazole, methotrexate, \
        methyldopa, methylprednisolone, methylthioninium chloride, metoclopramide, metronidazole, \
        micafungin, miconazole, midazolam, mifepristone, miltefosine, misoprostol, morphine, \
        moxifloxacin, mumps vaccine, mupirocin, naloxone, natamycin, neostigmine, nevirapine, \
        niclosamide, nicotinamide, nicotine replacement therapy, nifedipine, nifurtimox, \
        nilotinib, nitrofurantoin, nitrous oxide, nivolumab, norethisterone, norethisterone \
        enantate, nystatin, odesivimab, ofloxacin, ombitasvir, omeprazole, ondansetron, oral \
        rehydration salts, oseltamivir, oxaliplatin, oxamniquine, oxygen, oxytocin, \
        p-aminosalicylic acid, paclitaxel, paliperidone, pancreatic enzymes, paracetamol, \
        paritaprevir, paromomycin, pegaspargase, penicillamine, pentamidine, perindopril, \
        permethrin, pertussis vaccine, phenobarbital, phenoxymethylpenicillin, phenytoin, \
        phytomenadione, pibrentasvir, pilocarpine, piperacillin, piperaquine, plazomicin, \
        pneumococcal vaccine, podophyllum resin, poliomyelitis vaccine, polymyxin B, polyvidone \
        iodine, potassium chloride, potassium iodide, potassium permanganate, praziquantel, \
        prednisolone, primaquine, procaine benzylpenicillin, procarbazine, progesterone, \
        proguanil, propofol, propranolol, propylthiouracil, prostaglandin E, protamine sulfate, \
        Prussian blue, pyrantel, pyrazinamide, pyridostigmine, pyridoxine, pyrimethamine, \
        pyronaridine, quinine, rabies immunoglobulin, rabies vaccine, raltegravir, ranitidine, \
        rasburicase, retinol, ribavirin, riboflavin, rifabutin, rifampicin, rifapentine, \
        risperidone, ritonavir, rituximab, rotavirus vaccine, rubella vaccine, salbutamol, \
        salicylic acid, saquinavir, selenium sulfide, senna, silver diamine fluoride, silver \
        sulfadiazine, simvastatin, sodium calcium edetate, sodium chloride, sodium fluoride, \
        sodium hydrogen carbonate, sodium lactate, sodium nitrite, sodium nitroprusside, sodium \
        stibogluconate, sodium thiosulfate, sofosbuvir, soluble insulin, spectinomycin, \
        spironolactone, stavudine, streptokinase, streptomycin, succimer, sulfadiazine, \
        sulfadoxine, sulfamethoxazole, sulfasalazine, sumatriptan, suramin sodium, surfactant, \
        suxamethonium, tacrolimus, tamoxifen, tazobactam, telmisartan, tenofovir, tenofovir \
        disoproxil fumarate, terbinafine, testosterone, tetanus vaccine, tetracaine, tetracycline, \
        thalidomide, thiamine, thioguanine, tick-borne encephalitis vaccine, timolol, tiotropium, \
        tranexamic acid, trastuzumab, tretinoin, triclabendazole, trimethoprim, tropicamide, \
        tuberculin, typhoid vaccine, ulipristal, urea, vaborbactam, valganciclovir, valproic acid, \
        vancomycin, varenicline, varicella vaccine, vecuronium, velpatasvir, verapamil, \
        vinblastine, vincristine, vinorelbine, voriconazole, warfarin, whole blood, \
        xylometazoline, yellow fever vaccine, zidovudine, zinc sulfate, zoledronic acid
        """

    /// ONC's 15 high-priority rules (Phansalkar 2012). A model regrouped them from part of the
    /// pairs in dbmi-pitt/public-PDDI-analysis, and completed the classes from memory.
    static let highPriority = """
        amphetamine, atomoxetine, benzphetamine, dexmethylphenidate, dextroamphetamine, \
        diethylpropion, lisdexamfetamine, methamphetamine, methylphenidate, phendimetrazine, \
        phentermine, pseudoephedrine | isocarboxazid, phenelzine, procarbazine, selegiline, \
        tranylcypromine
        atazanavir | esomeprazole, lansoprazole, omeprazole, pantoprazole, rabeprazole
        febuxostat | azathioprine, mercaptopurine
        citalopram, desvenlafaxine, duloxetine, escitalopram, fluoxetine, fluvoxamine, \
        milnacipran, nefazodone, paroxetine, sertraline, venlafaxine | isocarboxazid, phenelzine, \
        procarbazine, selegiline, tranylcypromine
        irinotecan | amprenavir, atazanavir, darunavir, fosamprenavir, indinavir, lopinavir, \
        nelfinavir, ritonavir, saquinavir, tipranavir, clarithromycin, erythromycin, \
        telithromycin, itraconazole, ketoconazole, voriconazole, amiodarone, aprepitant, \
        cimetidine, diltiazem, fluconazole, nefazodone, verapamil
        dextromethorphan, fentanyl, methadone, pethidine, tapentadol, tramadol | isocarboxazid, \
        phenelzine, procarbazine, selegiline, tranylcypromine
        amitriptyline, amoxapine, clomipramine, desipramine, doxepin, imipramine, nortriptyline, \
        protriptyline, trimipramine | isocarboxazid, phenelzine, procarbazine, selegiline, \
        tranylcypromine
        amiodarone, anagrelide, arsenic trioxide, astemizole, azithromycin, bepridil, chloroquine, \
        chlorpromazine, cisapride, citalopram, clarithromycin, cocaine, disopyramide, dofetilide, \
        domperidone, dronedarone, droperidol, erythromycin, escitalopram, flecainide, \
        halofantrine, haloperidol, ibutilide, levomethadyl, mesoridazine, methadone, moxifloxacin, \
        ondansetron, pentamidine, pimozide, probucol, procainamide, quinidine, sevoflurane, \
        sotalol, sparfloxacin, sulpiride, terfenadine, thioridazine, vandetanib | amiodarone, \
        anagrelide, arsenic trioxide, astemizole, azithromycin, bepridil, chloroquine, \
        chlorpromazine, cisapride, citalopram, clarithromycin, cocaine, disopyramide, dofetilide, \
        domperidone, dronedarone, droperidol, erythromycin, escitalopram, flecainide, \
        halofantrine, haloperidol, ibutilide, levomethadyl, mesoridazine, methadone, moxifloxacin, \
        ondansetron, pentamidine, pimozide, probucol, procainamide, quinidine, sevoflurane, \
        sotalol, sparfloxacin, sulpiride, terfenadine, thioridazine, vandetanib
        ramelteon | amiodarone, ciprofloxacin, fluvoxamine, ticlopidine
        bosentan, carbamazepine, rifabutin, rifampicin, rifapentine, St John's wort | amprenavir, \
        atazanavir, darunavir, fosamprenavir, indinavir, lopinavir, nelfinavir, ritonavir, \
        saquinavir, tipranavir
        lovastatin, simvastatin | amprenavir, atazanavir, darunavir, fosamprenavir, indinavir, \
        lopinavir, nelfinavir, ritonavir, saquinavir, tipranavir, clarithromycin, erythromycin, \
        telithromycin, itraconazole, ketoconazole, voriconazole, amiodarone, aprepitant, \
        cimetidine, diltiazem, fluconazole, nefazodone, verapamil
        dihydroergotamine, ergonovine, ergotamine, methylergometrine | amprenavir, atazanavir, \
        darunavir, fosamprenavir, indinavir, lopinavir, nelfinavir, ritonavir, saquinavir, \
        tipranavir, clarithromycin, erythromycin, telithromycin, itraconazole, ketoconazole, \
        voriconazole
        tizanidine | amiodarone, ciprofloxacin, fluvoxamine, mexiletine, propafenone, ticlopidine, \
        zileuton
        tranylcypromine | procarbazine
        rizatriptan, sumatriptan, zolmitriptan | isocarboxazid, moclobemide, phenelzine, \
        tranylcypromine
        """
}
