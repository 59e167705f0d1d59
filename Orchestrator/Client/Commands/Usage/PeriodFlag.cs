using System.CommandLine;

namespace Orchestrator.Client.Commands.Usage;

internal static class PeriodFlag
{
    private const string Name = "--period";

    public static Option Of(string defaultValue) =>
        Flag.Text(
            Name, $"Length of the most recent history to read, from 1m to 14d (default {defaultValue})", "duration");

    /// <returns>seconds; null without the flag</returns>
    public static ulong? Read(Invocation cli) => cli.Parse(Name, Parse);

    private static ulong Parse(string text)
    {
        var period = TimeSpan.FromTicks(DurationSyntax.ParseWithDays(text) / TimeSpan.NanosecondsPerTick);
        return period is { TotalMinutes: >= 1, TotalDays: <= 14 }
            ? (ulong)period.TotalSeconds
            : throw new FormatException("expected a duration from 1m to 14d, such as 30m, 6h or 7d");
    }
}
