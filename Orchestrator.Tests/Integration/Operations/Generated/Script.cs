using System.Globalization;

namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <param name="Name">of an operation or a host event</param>
/// <param name="Choice">seeds its arguments</param>
internal sealed record Draw(string Name, int Choice)
{
    public override string ToString() => $"{Name}.{Choice}";
}

/// <summary>
/// Rounds of operations and host events. The draws of one round overlap. Each draw selects its arguments from the
/// state that it finds, so any subset of a script is a valid script.
/// </summary>
/// <param name="Seed">selects the <see cref="Setup"/></param>
internal sealed record Script(int Seed, ImmutableArray<ImmutableArray<Draw>> Rounds)
{
    public int Count => Rounds.Sum(round => round.Length);

    /// <summary>Each seed uses a random half of the catalog, so that rare pairs of operations meet more often.</summary>
    public static Script Generate(int seed, int count)
    {
        var random = new Random(seed);
        var operations = Subset(Catalog.Operations.Where(one => one.Applies(new Setup(seed))), random);
        var events = Subset(Catalog.HostEvents, random);
        var rounds = new List<ImmutableArray<Draw>>();
        while (rounds.Sum(round => round.Length) < count)
        {
            var first = Next(operations, random);
            List<CatalogEntry> round = [first];
            if (first.Subject != Subject.Cluster)
            {
                var second = Next(operations, random);
                if (random.Next(3) == 0 && first.MayOverlap(second))
                    round.Add(second);
                if (random.Next(4) == 0 && events.Length > 0)
                    round.Insert(0, Next(events, random));
            }
            rounds.Add([.. round.Select(entry => new Draw(entry.Name, random.Next(1000)))]);
        }
        return new(seed, [.. rounds]);
    }

    /// <param name="text">as <see cref="ToString"/> prints it, such as <c>7: deploy.12 reboot.5+drain.340</c></param>
    public static Script Parse(string text)
    {
        var words = text.Split([':', ' '], StringSplitOptions.RemoveEmptyEntries);
        return new(Number(words[0]), [.. words[1..].Select(round => round.Split('+').Select(DrawOf).ToImmutableArray())]);

        static Draw DrawOf(string word) => new(word.Split('.')[0], Number(word.Split('.')[1]));
        static int Number(string word) => int.Parse(word, CultureInfo.InvariantCulture);
    }

    public override string ToString() => $"{Seed}: {string.Join(' ', Rounds.Select(round => string.Join('+', round)))}";

    /// <returns>each entry as many times as its weight; the everyday ones are always included</returns>
    private static CatalogEntry[] Subset(IEnumerable<CatalogEntry> entries, Random random) =>
    [
        .. entries.Where(entry => random.Next(2) == 0 || entry.Weight >= CatalogEntry.Everyday)
            .SelectMany(entry => Enumerable.Repeat(entry, entry.Weight)),
    ];

    private static CatalogEntry Next(CatalogEntry[] entries, Random random) => entries[random.Next(entries.Length)];
}
