using System.Globalization;

namespace Orchestrator.Client.Commands.Access;

internal static class AccessSettingsCommands
{
    private const string TlsPort = "--tls-port";

    public static CliCommand BuildInspect() => new(
        "access inspect", "Show the API's TLS port, addresses and CA, and the allowed registries.",
        async (cli, ct) => InspectRun.Write(cli, await cli.Api.InspectAccessAsync(ct)))
    {
        Examples = ["swarmnet access inspect"], Flags = [Flag.Format("json, or a template like '{{.Hosts}}'", "-f")],
    };

    public static CliCommand BuildUpdate() => new(
        "access update", "Set the API's TLS port and addresses, or the allowed registries. Each flag replaces its "
        + "whole list.",
        async (cli, ct) =>
        {
            var settings = new AccessSettingsDto
            {
                Addresses = ListOf(cli, "--address", "auto"),
                AllowedRegistries = ListOf(cli, "--allow-registry", "all"),
                TlsPort = cli.Parse(TlsPort, ParsePort),
            };
            if (settings == new AccessSettingsDto())
                throw CliException.Usage("nothing to change: use --tls-port, --address or --allow-registry");
            await cli.Api.UpdateAccessAsync(settings, ct);
        })
    {
        Examples =
        [
            "swarmnet access update --tls-port 2376", "swarmnet access update --address swarm.example.com:2376",
            "swarmnet access update --allow-registry ghcr.io/team --allow-registry docker.io/library",
        ],
        Flags =
        [
            Flag.List("--address", "HOST:PORT of the API for clients, or auto for the managers' own", "address"),
            Flag.List("--allow-registry", "Registry or path prefix that images may come from, or all", "registry"),
            Flag.Text(TlsPort, "Port on which every manager serves the API to users over TLS, or off", "port"),
        ],
    };

    public static CliCommand BuildCa() => new(
        "access ca", "Print the certificate of the CA that clients use to verify the API.", async (cli, ct) =>
        {
            if (cli.IsOn("--rotate"))
            {
                if (!cli.IsOn("--force"))
                    await Confirmation.PromptAsync(cli, "Every client will need the new CA certificate. Continue?", ct);
                await cli.Api.RotateApiCaAsync(ct);
            }
            cli.Out.WriteLine((await cli.Api.InspectAccessAsync(ct)).Read().CaCertificate ?? throw new CliException(
                ExitCode.NotFound, "the API has no CA yet", null, "It is created with the first user."));
        })
    {
        Examples = ["swarmnet access ca", "swarmnet access ca --rotate"],
        Flags =
        [
            Flag.Switch("--rotate", "Replace the CA first, which disconnects all remote clients until they have it"),
            Flag.Switch("--force", "Rotate without asking for confirmation"),
        ],
    };

    private static int ParsePort(string text)
    {
        if (text == "off")
            return 0;
        return ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0
            ? port
            : throw new FormatException($"\"{text}\" is not a port from 1 to {ushort.MaxValue}, or off");
    }

    /// <param name="reset">the word that empties the list</param>
    private static IReadOnlyList<string>? ListOf(Invocation cli, string flag, string reset) => cli.List(flag) switch
    {
        [] => null,
        [var only] when only == reset => [],
        var entries when entries.Contains(reset) =>
            throw CliException.Usage($"{flag} {reset} cannot be combined with other values"),
        var entries => entries,
    };
}
