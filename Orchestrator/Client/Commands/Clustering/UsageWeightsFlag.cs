using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Syntax;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Clustering;

internal static class UsageWeightsFlag
{
    public const string Name = "--usage-weights";

    public static void Apply(Invocation cli, SwarmSpecDto spec)
    {
        if (cli.Text(Name) is { } text)
            spec.Labels = KeyValues.With(spec.Labels, $"{LabelNames.UsageWeights}={cli.Read(Name, text, Validate)}");
    }

    /// <summary>Versions before 0.3 would store the label and ignore it.</summary>
    public static Task RequireSupportAsync(Invocation cli, CancellationToken ct) =>
        cli.Has(Name) ? cli.Api.RequireFormatAsync(Formats.Usage, Name, ct) : Task.CompletedTask;

    private static string Validate(string text) => UsageOptions.ParseWeights(text).Expected is { } expected
        ? throw new FormatException($"expected {expected}")
        : text;
}
