using System.CommandLine;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>The flags that <c>apply</c> and <c>delete</c> share, and the manifests that they name.</summary>
internal static class KubectlFlags
{
    public const string Files = "--filename";
    public const string IgnoreMissing = "--ignore-not-found";

    private const string Recursive = "--recursive";
    private const string DryRun = "--dry-run";

    public static IEnumerable<Option> Create()
    {
        var dryRun = Flag.Text(
            DryRun, "Check and print the changes without making them; may be written --dry-run=client or =server", "");
        dryRun.Arity = ArgumentArity.ZeroOrOne;
        return
        [
            Flag.List(Files, "Kubernetes manifest, folder of manifests, or - for standard input", "file", "-f"),
            Flag.Switch(Recursive, "Also read the subfolders of a folder", "-R"),
            dryRun,
        ];
    }

    /// <returns>the suffix that kubectl appends to each line of a dry run; null if this is not a dry run</returns>
    public static string? DryRunSuffix(Invocation cli) =>
        cli.Choice(DryRun, "client", "server", "none", "true", "false") switch
        {
            null or "none" or "false" => null,
            "server" => " (server dry run)",
            _ => " (dry run)",
        };

    public static ImmutableArray<Manifest> ReadManifests(Invocation cli) =>
        ManifestFiles.Read(cli, new InputFiles(cli.Context, cli.List(Files)), cli.IsOn(Recursive));

    /// <summary>Groups objects by namespace. A cluster-wide object, such as a PersistentVolume, is added to the
    /// namespace of every other object, and is translated there. Skipped Helm hooks are omitted.</summary>
    public static ILookup<string, Manifest> ByNamespace(Invocation cli, string current, IEnumerable<Manifest> all)
    {
        var manifests = all.Where(obj => !IsSkippedHook(obj)).ToList();
        var namespaced = manifests.Where(obj => !KubeKind.Of(obj).IsClusterWide).ToList();
        if (cli.Globals.Namespace is { } flag && namespaced.Find(obj => NamespaceOf(obj) != flag) is { } other)
            throw CliException.Usage(
                $"{KubeName.Of(other)} is in namespace {other.Namespace}, which does not match --namespace {flag}",
                $"at {other.Location}", "Remove the flag, or the namespace in the file.");
        var names = namespaced.Select(NamespaceOf).DefaultIfEmpty(current).Distinct().ToList();
        return manifests.SelectMany(TargetsOf, (manifest, ns) => (manifest, ns))
            .ToLookup(pair => pair.ns, pair => pair.manifest, StringComparer.Ordinal);

        IEnumerable<string> TargetsOf(Manifest manifest)
        {
            if (KubeKind.Of(manifest) == KubeKind.Namespace)
                return [manifest.Name];
            return KubeKind.Of(manifest).IsClusterWide ? names : [NamespaceOf(manifest)];
        }

        string NamespaceOf(Manifest obj) => obj.Namespace.Length > 0 ? obj.Namespace : current;
    }

    /// <summary>Whether it is a Helm hook only for tests, rollbacks or removals, which the translator omits.</summary>
    public static bool IsSkippedHook(Manifest manifest)
    {
        var annotations = (manifest.Body.Find("metadata") as YamlMap)?.Find("annotations") as YamlMap;
        return annotations?.Find(Manifest.HookAnnotation) is YamlText { IsNull: false, Text: var events }
            && !events.Contains("install", StringComparison.Ordinal)
            && !events.Contains("upgrade", StringComparison.Ordinal);
    }
}
