using Orchestrator.Client.Commands.Kubernetes;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Commands.Stacks;

internal static class StackConfig
{
    private const string Raw = "--skip-interpolation";

    public static CliCommand Build() => new(
        "stack config",
        "Print the merged Compose file, with variables, include and extends resolved; or check Kubernetes manifests "
        + "and print their objects. With STACK, print the deployed files, before interpolation and without secrets.",
        (cli, ct) => cli.Arguments.Count == 0 ? Run(cli) : PrintDeployedAsync(cli, ct))
    {
        Examples =
        [
            "swarmnet stack config -c compose.yml -c production.yml", "swarmnet stack config -c manifests/",
            "swarmnet stack config shop",
        ],
        Usage = ArgumentSyntax.Optional("[STACK]"),
        Completes = StackNames.Kind,
        Flags =
        [
            ComposeFiles.FileFlag, ComposeFiles.EnvironmentFlag, Flag.Switch(Raw, "Do not interpolate variables"),
            Flag.Switch(SpecChanges.ShowValues, "Show hidden values; needs the permission to update services"),
        ],
    };

    private static async Task<int> PrintDeployedAsync(Invocation cli, CancellationToken ct)
    {
        if (ComposeFiles.Of(cli).Named.Count > 0 || cli.IsGiven(ComposeFiles.EnvironmentFiles))
            throw CliException.Usage("specify either files or a deployed stack, not both");
        var source = await StackHistory.ReadAsync(
            cli, stack => cli.Api.GetStackSourceAsync(stack, cli.IsOn(SpecChanges.ShowValues), ct));
        var names = source.Files.Select(name => name == InputFiles.StandardInput ? "standard input" : name);
        cli.Out.WriteLine($"# Deployed from: {string.Join(", ", names)}");
        if (source.Only is [_, ..] only)
            cli.Out.WriteLine($"# Only these services were deployed from it: {string.Join(", ", only)}");
        if (source.IsOutdated)
            cli.Out.WriteLine("# Other commands have changed the stack since. See: swarmnet stack history");
        cli.Out.Write(source.Text ?? throw new CliException(ExitCode.Failed, "the files were too large to be stored"));
        return ExitCode.Ok;
    }

    private static Task<int> Run(Invocation cli)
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
