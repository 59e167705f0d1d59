using System.Globalization;
using Orchestrator.Client.Kubernetes.Schema;

namespace Orchestrator.Client.Kubernetes;

/// <summary>The annotations that make an object a hook of a Helm chart.</summary>
/// <param name="Events">such as <c>pre-install</c></param>
public sealed record HelmHook(ImmutableArray<string> Events, int Weight)
{
    internal const string Install = "install";
    internal const string Upgrade = "upgrade";

    /// <summary>False for a hook that runs only on test, rollback or uninstall.</summary>
    internal bool IsDeployed => IsFor(Install) || IsFor(Upgrade);

    internal static HelmHook? Of(Field annotations)
    {
        if (annotations[Manifest.HookAnnotation].Text is not { } events)
            return null;
        // Helm also treats an invalid weight as 0.
        _ = int.TryParse(annotations["helm.sh/hook-weight"].Text, CultureInfo.InvariantCulture, out var weight);
        return new HelmHook([.. events.Split(',', StringSplitOptions.TrimEntries)], weight);
    }

    internal bool IsFor(string action) => Events.Any(name => name.EndsWith(action, StringComparison.Ordinal));
}
