using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Kubernetes.Translation;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Finds the existing Secrets, ConfigMaps and PersistentVolumeClaims that manifests can use. Pure.</summary>
/// <remarks>Each key of a Secret or ConfigMap is one Docker secret or config, which tasks mount as a file. It is named
/// <c>NAME.KEY</c>. If that name would be invalid or ambiguous, it gets a hashed name without a dot.</remarks>
internal static class ExistingObjects
{
    /// <param name="stack">the stack being deployed; its objects are omitted, as its manifests define them</param>
    public static ImmutableArray<ExistingObject> In(string ns, NamespaceObjectsDto state, string stack)
    {
        // The manifests that "swarmnet apply" has stored form a stack of their own. Their Origin is "Kind/name".
        var manifests = stack == StackNames.Applied ? [] : StoredObject.In(state).ToDictionary(obj => obj.Origin);
        var secrets = OwnersOf(KeyFiles.Secret, state.Secrets);
        var configMaps = OwnersOf(KeyFiles.ConfigMap, state.Configs);
        return [.. secrets, .. configMaps, .. Claims(ns, manifests.Keys)];

        IEnumerable<ExistingObject> OwnersOf(string kind, IEnumerable<TaskFileDto> files) =>
            from file in files
            where StackNames.Of(file.Spec.Labels) != stack
            let owner = OwnerOf(ns, kind, file.Spec)
            where owner is not null
            group file.Spec.Name! by owner into fileNames
            select WithKeys(fileNames.Key, [.. fileNames], manifests.GetValueOrDefault($"{kind}/{fileNames.Key.Name}"));
    }

    /// <summary>Finds the Kubernetes object that owns a Docker secret or config, from its Kind/name label. Without
    /// that label and outside any stack, the owner is the NAME in <c>NAME.KEY</c>.</summary>
    private static ExistingObject? OwnerOf(string ns, string kind, TaskFileSpecDto file)
    {
        var stack = StackNames.Of(file.Labels);
        var namePrefix = stack == StackNames.Applied ? null : stack;
        if (StackNames.OriginOf(file.Labels)?.Split('/') is [var labelKind, var name])
            return labelKind == kind ? new(ns, kind, name, Stack: namePrefix) : null;
        return string.IsNullOrEmpty(stack) && file.Name!.Split('.') is [var prefix, _, ..]
            ? new(ns, kind, prefix, Stack: null)
            : null;
    }

    private static ExistingObject WithKeys(ExistingObject owner, ImmutableArray<string> files, StoredObject? manifest)
    {
        string[] keys = [.. files.Where(name => name.Contains('.')).Select(name => name[(name.IndexOf('.') + 1)..])];
        if (keys.Length < files.Length && manifest is not null) // a hashed name hides its key, but the manifest has it
            keys = [.. keys.Union(KeysOf(manifest))];
        return owner with { Files = files, Keys = [.. keys] };
    }

    private static IEnumerable<string> KeysOf(StoredObject manifest)
    {
        try
        {
            var keys = manifest.Read().Body.Find(Manifest.StoredKeys) as YamlList;
            return (keys?.Items ?? []).OfType<YamlText>().Select(key => key.Text);
        }
        catch (ComposeException)
        {
            return []; // reported if a workload needs the keys
        }
    }

    /// <returns>none if a PersistentVolume was applied: a claim may use it instead of its own volume</returns>
    private static IEnumerable<ExistingObject> Claims(string ns, IEnumerable<string> kindsAndNames)
    {
        var names = kindsAndNames.Select(text => text.Split('/')).ToLookup(parts => parts[0], parts => parts[^1]);
        return names.Contains("PersistentVolume")
            ? []
            : names[VolumeClaims.Kind].Select(name => new ExistingObject(ns, VolumeClaims.Kind, name, Stack: null));
    }
}
