using Orchestrator.Client.Commands.Kubernetes;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Commands.Stacks;

internal static class StackConfig
{
    private const string Raw = "--skip-interpolation";

    public static CliCommand Build() => new(
        "stack config",
        "Print the merged Compose file, with variables, include and extends resolved; or check Kubernetes manifests "
        + "and print their objects.",
        Run)
    {
        Examples = ["swarmnet stack config -c compose.yml -c production.yml", "swarmnet stack config -c manifests/"],
        Flags = [ComposeFiles.FileFlag, ComposeFiles.EnvironmentFlag, Flag.Switch(Raw, "Do not interpolate variables")],
    };

    private static Task<int> Run(Invocation cli, CancellationToken ct)
    {
        var files = ComposeFiles.Of(cli);
        cli.Out.Write(ManifestFiles.AreManifests(files)
            ? Objects(cli, files)
            : ComposeFiles.Merge(cli, files, keepsVariables: cli.IsOn(Raw)));
        return Task.FromResult(ExitCode.Ok);
    }

    private static string Objects(Invocation cli, InputFiles files)
    {
        var manifests = ManifestFiles.Read(cli, files);
        // The command has no stack name. A one-letter placeholder cannot make an object's name too long.
        ManifestFiles.Plan(
            cli, stack: "s", cli.Globals.Namespace ?? TargetNamespaces.Default, manifests, existing: null);
        return string.Join("---\n", manifests.Select(item => YamlWriter.Write(item.Body, escapeDollars: false)));
    }
}
