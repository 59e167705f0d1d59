using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Specs;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Like <c>kubectl delete</c>. Plans each namespace, deploys the plans, and reports each object.</summary>
internal static class DeleteCommand
{
    public static CliCommand Build() => new(
        "delete", "Delete Kubernetes objects by name or from manifests. Volumes are kept.", RunAsync)
    {
        Examples = ["swarmnet delete deployment web", "swarmnet delete --ignore-not-found -f manifests/"],
        Usage = ArgumentSyntax.AtLeast(0, "[KIND NAME... | KIND/NAME...]"),
        Flags =
        [
            .. KubectlFlags.Create(),
            Flag.Switch(KubectlFlags.IgnoreMissing, "Do not fail if an object does not exist"),
            .. StackDocument.ImageOptions(defaultValue: ImageFlags.Changed),
        ],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var isDryRun = KubectlFlags.DryRunSuffix(cli) is not null;
        var names = KubeName.Parse(cli.Arguments);
        var hasFiles = cli.Has(KubectlFlags.Files);
        if (hasFiles ? cli.Arguments.Count > 0 : names.Count == 0)
            throw CliException.Usage(
                "specify the objects either by kind and name, or with -f", null, "See: swarmnet delete --help");
        var manifests = hasFiles ? KubectlFlags.ReadManifests(cli) : [];
        var deletions = await DeployRetrier.WithFreshPlanAsync(async () =>
        {
            var targets = await TargetNamespaces.ReadAsync(
                cli, manifests, ct, names.Where(name => name.Kind == KubeKind.Namespace).Select(name => name.Name));
            var all = new List<NamespaceDeletion>();
            foreach (var inFiles in KubectlFlags.ByNamespace(cli, targets.Current, manifests))
                all.Add(new(cli, targets, inFiles.Key, [.. inFiles.Select(KubeName.Of).Distinct()]));
            foreach (var named in names.GroupBy(name => name.Kind == KubeKind.Namespace ? name.Name : targets.Current))
                all.Add(new(cli, targets, named.Key, [.. named]));
            var plans = all.Where(deletion => deletion.NamespaceExists).Select(deletion => deletion.Plan());
            await AppliedNamespace.DeployAsync(targets, [.. plans], isDryRun, ct);
            return all;
        });
        var failures = new List<int>();
        foreach (var deletion in deletions)
            failures.AddRange(await deletion.FinishAsync(ct));
        return failures.FirstOrDefault(ExitCode.Ok);
    }
}
