using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Access;

internal static class AccessSettingsCommands
{
    public static CliCommand BuildInspect() => new(
        "access inspect", "Show the API's addresses and CA, and the allowed registries.", async (run, ct) =>
        {
            var settings = await run.Api.InspectAccessAsync(ct);
            ObjectView.Write(run.Out, [settings.Json], settings.Schema, run.Text("--format"));
            return ExitCode.Ok;
        })
    {
        Examples = ["swarmnet access inspect"], Flags = [Flag.Format("json, or a template like '{{.Hosts}}'", "-f")],
    };

    public static CliCommand BuildUpdate() => new(
        "access update", "Set the API's addresses or the allowed registries. Each flag replaces its whole list.",
        async (run, ct) =>
        {
            var settings = new AccessSettingsDto
            {
                Addresses = ListOf(run, "--address", "auto"),
                AllowedRegistries = ListOf(run, "--allow-registry", "all"),
            };
            if (settings == new AccessSettingsDto())
                throw CliException.Usage("nothing to change: use --address or --allow-registry");
            await run.Api.UpdateAccessAsync(settings, ct);
            return ExitCode.Ok;
        })
    {
        Examples =
        [
            "swarmnet access update --address swarm.example.com:2376",
            "swarmnet access update --allow-registry ghcr.io/team --allow-registry docker.io/library",
        ],
        Flags =
        [
            Flag.List("--address", "HOST:PORT of the API for clients, or auto for the managers' own", "address"),
            Flag.List("--allow-registry", "Registry or path prefix that images may come from, or all", "registry"),
        ],
    };

    public static CliCommand BuildCa() => new(
        "access ca", "Print the certificate of the CA that clients use to verify the API.", async (run, ct) =>
        {
            if (run.IsOn("--rotate"))
            {
                if (!run.IsOn("--force"))
                    await Confirmation.PromptAsync(run, "Every client will need the new CA certificate. Continue?", ct);
                await run.Api.RotateApiCaAsync(ct);
            }
            run.Out.WriteLine((await run.Api.InspectAccessAsync(ct)).Read().CaCertificate ?? throw new CliException(
                ExitCode.NotFound, "the API has no CA yet", null, "It is created with the first user."));
            return ExitCode.Ok;
        })
    {
        Examples = ["swarmnet access ca", "swarmnet access ca --rotate"],
        Flags =
        [
            Flag.Switch("--rotate", "Replace the CA first, which disconnects all remote clients until they have it"),
            Flag.Switch("--force", "Rotate without asking for confirmation"),
        ],
    };

    /// <param name="reset">the word that empties the list</param>
    private static IReadOnlyList<string>? ListOf(Invocation run, string flag, string reset) => run.List(flag) switch
    {
        [] => null,
        [var only] when only == reset => [],
        var entries when entries.Contains(reset) =>
            throw CliException.Usage($"{flag} {reset} cannot be combined with other values"),
        var entries => entries,
    };
}
