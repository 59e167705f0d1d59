using System.Globalization;
using System.Security.Cryptography;
using System.Text;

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
        var random = RandomOf($"script {seed}");
        var operations = Deck(Catalog.Operations.Where(one => one.Applies(new Setup(seed))), seed, count, random);
        var events = Deck(Catalog.HostEvents, seed, count, random);
        var rounds = new List<ImmutableArray<Draw>>();
        while (rounds.Sum(round => round.Length) < count)
        {
            List<CatalogEntry> round = [operations.Dequeue()];
            if (random.Next(3) == 0 && round[0].MayOverlap(operations.Peek()))
                round.Add(operations.Dequeue());
            if (random.Next(4) == 0 && round[0].Subject != Subject.Cluster && events.Count > 0)
                round.Insert(0, events.Dequeue());
            rounds.Add([.. round.Select(entry => new Draw(entry.Name, random.Next(1000)))]);
        }
        return new(seed, [.. rounds]);
    }

    /// <summary>Hashes the seed, because <see cref="Random"/> gives similar numbers for consecutive seeds.</summary>
    public static Random RandomOf(string seed) => new(BitConverter.ToInt32(SHA256.HashData(Encoding.UTF8.GetBytes(seed))));

    /// <param name="text">as <see cref="ToString"/> prints it, such as <c>7: deploy.12 reboot.5+drain.340</c></param>
    public static Script Parse(string text)
    {
        var words = text.Split([':', ' '], StringSplitOptions.RemoveEmptyEntries);
        return new(Number(words[0]), [.. words[1..].Select(round => round.Split('+').Select(DrawOf).ToImmutableArray())]);

        static Draw DrawOf(string word) => new(word.Split('.')[0], Number(word.Split('.')[1]));
        static int Number(string word) => int.Parse(word, CultureInfo.InvariantCulture);
    }

    public override string ToString() => $"{Seed}: {string.Join(' ', Rounds.Select(round => string.Join('+', round)))}";

    /// <summary>Selects entries, always with the everyday ones. Each shuffle has an entry as often as its weight. Every
    /// entry also comes early in one default seed, so that these seeds cover a catalog of any size.</summary>
    private static Queue<CatalogEntry> Deck(IEnumerable<CatalogEntry> entries, int seed, int shuffles, Random random)
    {
        var cards = entries.Where(entry => random.Next(2) == 0 || entry.Weight >= CatalogEntry.Everyday)
            .SelectMany(entry => Enumerable.Repeat(entry, entry.Weight)).ToArray();
        var deck = Enumerable.Range(0, shuffles).SelectMany(_ => cards.OrderBy(_ => random.Next())).ToList();
        var seeds = GeneratedOperationsTests.DefaultSeeds;
        foreach (var entry in entries.Where((_, index) => seeds[index % seeds.Length] == seed))
            deck.Insert(random.Next(Math.Min(deck.Count, entry is HostEvent ? 2 : shuffles / 2)), entry);
        return new(deck);
    }
}
