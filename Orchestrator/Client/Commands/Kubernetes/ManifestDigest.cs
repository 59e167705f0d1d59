using System.Security.Cryptography;
using System.Text;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>A hash of a chart's manifests, which tells a repeated deployment from an upgrade.</summary>
internal static class ManifestDigest
{
    /// <summary>Excludes the values of secrets, which a reader of the label could otherwise guess.</summary>
    public static string Of(StackPlan plan)
    {
        var parts = plan.Services.Select(service => ServiceClient.ToJson(service.Spec)!.ToJsonString())
            .Concat(plan.ServiceNames.Select(name => name.Spec.Name))
            .Concat(plan.Secrets.Concat(plan.Configs).Select(file => file.Name));
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', parts))), 0, 8);
    }

    /// <summary>Whether any change is of a kind that leaves the digest as it is.</summary>
    public static bool MissesAnyOf(StackChanges changes) =>
        changes.Secrets.Concat(changes.Configs).Any(change => change.Kind == FileChangeKind.Replace) // new data
        || changes.Names.Any(change => change is { Current: not null, IsChange: true }) // Kubernetes Services
        || changes.Services.Any(TagHasNewDigest) || UsesOutdatedSecretOrConfig(changes);

    /// <summary>Detects an earlier deployment that rotated a secret or config, but did not update its users.</summary>
    private static bool UsesOutdatedSecretOrConfig(StackChanges changes)
    {
        var currentIds = changes.Secrets.Concat(changes.Configs).Select(file => file.Current?.Id).ToHashSet();
        return changes.Services.SelectMany(change => SpecContainers.Containers(change.Current?.Spec.TaskTemplate))
            .SelectMany(container => (container.Secrets ?? []).Select(secret => secret.SecretId)
                .Concat((container.Configs ?? []).Select(config => config.ConfigId)))
            .Any(id => !currentIds.Contains(id));
    }

    private static bool TagHasNewDigest(ServiceChange change) => change.Current is { } current
        && current.Spec.TaskTemplate.Containers().Zip(change.Desired.TaskTemplate.Containers()).Any(pair =>
            pair.First.Image?.Split('@') is [_, var oldDigest] && pair.Second.Image?.Split('@') is [_, var newDigest]
            && oldDigest != newDigest);
}
