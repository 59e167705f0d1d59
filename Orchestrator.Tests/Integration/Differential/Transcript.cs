using System.Globalization;

namespace Orchestrator.Tests.Integration.Differential;

/// <summary>A command, and its result in Swarm mode.</summary>
/// <param name="Facts">the settled cluster: see <see cref="Observation.Facts"/></param>
/// <param name="Listed">the situation in the manual's list of differences; its result is not compared</param>
internal sealed record RecordedStep(string Command, int ExitCode, ImmutableSortedSet<string> Facts, string? Listed);

/// <summary>The text form of a recording. Each step lists only the facts that it adds and removes.</summary>
internal static class Transcript
{
    public static readonly ImmutableSortedSet<string> NoFacts = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    public static IEnumerable<string> Format(IEnumerable<RecordedStep> steps)
    {
        var facts = NoFacts;
        foreach (var step in steps)
        {
            yield return $"$ {step.Command}";
            if (step.ExitCode != 0)
                yield return $"! {step.ExitCode}";
            if (step.Listed is not null)
                yield return $"~ {step.Listed}";
            foreach (var line in Changes(facts, step.Facts))
                yield return line;
            facts = step.Facts;
        }
    }

    public static IEnumerable<string> Changes(ImmutableSortedSet<string> before, ImmutableSortedSet<string> after) =>
        before.Except(after).Select(fact => $"- {fact}").Concat(after.Except(before).Select(fact => $"+ {fact}"));

    public static List<RecordedStep> Parse(IEnumerable<string> lines)
    {
        var steps = new List<RecordedStep>();
        foreach (var line in lines)
        {
            var text = line[2..];
            if (line[0] == '$')
            {
                steps.Add(new RecordedStep(text, 0, steps.LastOrDefault()?.Facts ?? NoFacts, null));
                continue;
            }
            var step = steps[^1];
            steps[^1] = line[0] switch
            {
                '!' => step with { ExitCode = int.Parse(text, CultureInfo.InvariantCulture) },
                '~' => step with { Listed = text },
                '-' => step with { Facts = step.Facts.Remove(text) },
                '+' => step with { Facts = step.Facts.Add(text) },
                _ => throw new FormatException($"not a line of a transcript: {line}"),
            };
        }
        return steps;
    }
}
