using System.CommandLine;
using System.Globalization;

namespace Orchestrator.Client.Commands.Queues;

internal static class QueueFlags
{
    public const string Cpu = "cpu";
    public const string Memory = "memory";

    private const string None = "none";
    private const int MaxWeight = 1000;

    public static IEnumerable<Option> All =>
    [
        Flag.Text("--guarantee-cpu", $"CPUs guaranteed to the queue, a percentage of the cluster, or {None}", "amount"),
        Flag.Text("--guarantee-memory", $"Memory guaranteed to the queue, a percentage of the cluster, or {None}",
            "amount"),
        Flag.List("--guarantee-resource", $"Generic resource guaranteed to the queue: gpu=2, gpu=25% or gpu={None}"),
        Flag.Text("--weight", $"Weight of the queue in fair sharing, from 1 to {MaxWeight}, or {None} (default 1)",
            "number"),
        Flag.Text("--reclaim", "How far the queue preempts other queues: never (default), guarantee or fair-share"),
        Flag.Text("--reclaimable", "Whether other queues may preempt the queue's tasks: true (default) or false",
            "bool"),
    ];

    /// <returns>null if no flag is given</returns>
    public static QueueSettingsDto? Read(Invocation cli)
    {
        var guarantees = new Dictionary<string, GuaranteeDto>(StringComparer.Ordinal);
        Add("--guarantee-cpu", Cpu, SizeSyntax.ParseNanoCpus);
        Add("--guarantee-memory", Memory, ParseMemory);
        foreach (var (kind, guarantee) in cli.ParseEach("--guarantee-resource", ParseGeneric))
            guarantees[kind] = guarantee;
        var settings = new QueueSettingsDto
        {
            Weight = cli.Parse("--weight", ParseWeight),
            Guarantees = guarantees.Count > 0 ? guarantees : null,
            Reclaim = cli.Choice("--reclaim", "never", "guarantee", "fair-share"),
            Reclaimable = cli.Choice("--reclaimable", "true", "false") is { } word ? word == "true" : null,
        };
        return settings == new QueueSettingsDto() ? null : settings;

        void Add(string flag, string resource, Func<string, long> parse)
        {
            if (cli.Text(flag) is { } given)
                guarantees[resource] = cli.Read(flag, given, text => ParseGuarantee(text, parse));
        }
    }

    private static long ParseMemory(string text)
    {
        var bytes = SizeSyntax.ParseBytes(text);
        if (bytes is > 0 and < 1 << 20)
            throw new FormatException("expected at least 1M: add a unit, as in 16G, or % for a percentage");
        return bytes;
    }

    private static int ParseWeight(string text)
    {
        if (text == None)
            return -1;
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var weight)
            && weight is >= 1 and <= MaxWeight
                ? weight
                : throw new FormatException($"expected a whole number from 1 to {MaxWeight}, or {None}");
    }

    private static (string Kind, GuaranteeDto Guarantee) ParseGeneric(string text) =>
        text.Split('=', 2) is [{ Length: > 0 } kind and not (Cpu or Memory), var amount]
            ? (kind, ParseGuarantee(amount, count => long.CreateSaturating(Invocation.ParseCount(count))))
            : throw new FormatException("expected KIND=AMOUNT of a generic resource, such as gpu=2");

    private static GuaranteeDto ParseGuarantee(string text, Func<string, long> parse) => text switch
    {
        None => new() { Amount = -1 },
        [.. var number, '%'] =>
            double.TryParse(number, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var percent)
            && percent is >= 0 and <= 100 && Math.Round(percent, 2) == percent
                ? new GuaranteeDto { Percent = percent }
                : throw new FormatException("expected a percentage from 0% to 100% with at most two decimals"),
        _ => parse(text) is >= 0 and var amount
            ? new GuaranteeDto { Amount = amount }
            : throw new FormatException($"a guarantee must not be negative: use {None} to remove it"),
    };
}
