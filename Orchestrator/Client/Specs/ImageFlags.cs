using System.CommandLine;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Specs;

internal static class ImageFlags
{
    public const string Resolve = "--resolve-image";
    public const string NoResolve = "--no-resolve-image";
    public const string WithAuth = "--with-registry-auth";

    public const string Always = "always";
    public const string Changed = "changed";
    public const string Never = "never";

    public static IEnumerable<Option> Options() =>
    [
        Flag.Text(Resolve, "When to resolve the tag to a digest, so that all tasks run the same image:\n"
            + "always, changed (only when the image name changes) or never (default always)", "when"),
        Flag.Switch(NoResolve, $"Do not resolve the tag to a digest; equivalent to {Resolve} never"),
        WithAuthFlag(),
    ];

    public static Option WithAuthFlag() =>
        Flag.Switch(WithAuth, "Send your registry credentials to the nodes; see swarmnet login");

    /// <summary>The images may be preloaded on the nodes, where they have no registry digest to match.</summary>
    public static bool MayBePreloaded(ServiceSpecDto spec) =>
        spec.Labels?.GetValueOrDefault(ServiceOptions.Pull.Label) is { } pull && pull != Always;

    /// <summary>null if neither flag was given.</summary>
    public static string? WhenToResolve(Invocation cli) =>
        cli.IsOn(NoResolve) ? Never : cli.Choice(Resolve, Always, Changed, Never);

    /// <summary>Whether the user typed <c>--resolve-image always</c>, as opposed to getting it by default.</summary>
    public static bool IsAlwaysStated(Invocation cli) => cli.IsGiven(Resolve) && cli.Text(Resolve) == Always;
}
