using System.Security.Cryptography;
using System.Text;
using Orchestrator.Client.Commands.Services;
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
    /// <param name="stored">the objects that the plan was compared with</param>
    public static bool MissesAnyOf(NamespacePlanDto plan, StackPlan desired, NamespaceObjectsDto stored)
    {
        var names = desired.Secrets.Concat(desired.Configs).Select(file => file.Name).ToHashSet();
        var currentIds = stored.Secrets.Concat(stored.Configs).Where(file => names.Contains(file.Spec.Name!))
            .Select(file => file.Id).ToHashSet<string?>();
        return plan.Changes.Any(change =>
            change is { Action: StackChangeDto.Rotate }
                or { Kind: StackChangeDto.ServiceName, Action: StackChangeDto.Update }
            || (stored.Services.FirstOrDefault(service => service.Id == change.Id)?.Spec.TaskTemplate is { } task
                && (TagHasNewDigest(task, change.Images!) || UsesOutdatedSecretOrConfig(task, currentIds))));
    }

    /// <summary>Detects an earlier deployment that rotated a secret or config, but did not update its users.</summary>
    private static bool UsesOutdatedSecretOrConfig(TaskSpecDto task, HashSet<string?> currentIds) => task.Containers()
        .SelectMany(container => (container.Secrets ?? []).Select(secret => secret.SecretId)
            .Concat((container.Configs ?? []).Select(config => config.ConfigId)))
        .Any(id => !currentIds.Contains(id));

    private static bool TagHasNewDigest(TaskSpecDto task, IEnumerable<string> images) => task.Containers().Zip(images)
        .Any(pair => pair.First.Image?.Split('@') is [_, var oldDigest] && pair.Second.Split('@') is [_, var newDigest]
            && oldDigest != newDigest);
}
