using System.CommandLine;
using Orchestrator.Client.Commands.Services;

namespace Orchestrator.Client.Commands.Stacks;

internal static class StackDeploy
{
    public const string Prune = "--prune";
    public const string ImagesFrom = "--images-from";

    private static ArgumentSyntax Arguments => ArgumentSyntax.AtLeast(1, "STACK [SERVICE...]");

    public static CliCommand Build() => new(
        "stack deploy", "Deploy or update a stack from Compose files or Kubernetes manifests, and wait until it "
        + "converges.", DeployAsync)
    {
        Examples =
        [
            "swarmnet stack deploy shop", "swarmnet stack deploy -c compose.yml -c production.yml --prune shop",
            "swarmnet stack deploy --dry-run shop", "swarmnet stack deploy --build shop worker",
            "swarmnet stack deploy -n production --images-from staging/shop shop",
            "swarmnet stack deploy -c manifests/ shop", "helm template shop ./chart | swarmnet stack deploy -c - shop",
        ],
        Usage = Arguments,
        Completes = StackNames.Kind,
        Flags =
        [
            .. SharedFlags(),
            .. ConvergenceOptions.Flags(),
            Flag.Switch(StackBuild.FlagName, "Build images with the local Docker and push them to the nodes first"),
            Flag.Switch("--dry-run", "Show the changes without applying them; exit code 7 if there are changes"),
        ],
    };

    public static CliCommand BuildDiff() => new(
        "stack diff", "Show what a deployment would change; exit code 7 if there are changes, otherwise 0.",
        (cli, ct) => RunAsync(cli, isDryRun: true, ct))
    {
        Examples =
        [
            "swarmnet stack diff shop", "swarmnet stack diff -c compose.yml --prune shop",
            "swarmnet stack diff --format json shop",
        ],
        Usage = Arguments,
        Completes = StackNames.Kind,
        Flags =
        [
            .. SharedFlags(), Flag.Switch(StackBuild.FlagName, "Build images with the local Docker; push nothing"),
        ],
    };

    private static IEnumerable<Option> SharedFlags() =>
    [
        ComposeFiles.FileFlag, ComposeFiles.EnvironmentFlag, ComposeFiles.ProfileFlag,
        Flag.Switch(Prune, "Remove the stack's services and backup policies that are not in the files; with manifests, "
            + "also secrets and configs"),
        Flag.Text(ImagesFrom, "Take the images that run in another stack, without a build", "namespace/stack"),
        .. StackDocument.ImageOptions(), SpecChanges.ShowValuesFlag, Flag.Format("table or json"),
    ];

    private static Task<int> DeployAsync(Invocation cli, CancellationToken ct)
    {
        SpecChanges.RequireDryRunForValues(cli);
        return RunAsync(cli, cli.IsOn("--dry-run") || cli.IsDryRun, ct);
    }

    private static Task<int> RunAsync(Invocation cli, bool isDryRun, CancellationToken ct)
    {
        if (cli.Arguments.Count > 1 && cli.IsOn(Prune))
            throw CliException.Usage($"{Prune} applies only to a whole stack: omit it, or the names of the services");
        if (cli.IsGiven(ImagesFrom) && cli.IsOn(StackBuild.FlagName))
            throw CliException.Usage($"{ImagesFrom} and {StackBuild.FlagName} are mutually exclusive");
        var (deployment, files) = (new StackDeployment(cli, isDryRun), ComposeFiles.Of(cli));
        return ManifestFiles.AreManifests(files)
            ? new ManifestStack(cli, files, deployment).RunAsync(ct)
            : new ComposeStack(cli, files, deployment).RunAsync(ct);
    }
}
