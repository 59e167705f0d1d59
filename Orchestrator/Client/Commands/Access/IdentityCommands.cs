using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Access;

internal static class IdentityCommands
{
    public static CliCommand BuildWhoAmI() => new("whoami", "Show your user, namespace and roles.", async (cli, ct) =>
    {
        new ListView<IdentityDto>(
            [
                new("Name", "USER", identity => identity.Name),
                new("Namespace", "NAMESPACE", identity => identity.Namespace),
                new("Roles", "ROLES", identity => string.Join(", ", identity.Roles)),
                new("ExpiresAt", "EXPIRES", identity =>
                    identity.ExpiresAt is { } end ? $"{end:yyyy-MM-dd HH:mm} UTC" : "never"),
                new("ExpiryTime", identity => JsonText.Time(identity.ExpiresAt)),
            ])
            .Write(cli.Out, [await cli.Api.GetIdentityAsync(null, null, null, ct)], cli.Text("--format"));
    })
    {
        Examples = ["swarmnet whoami"], Flags = [Flag.Format()],
    };

    public static CliCommand BuildCanI() => new(
        "can-i", "Check a permission: print yes and exit with 0, or print no and exit with 1.", async (cli, ct) =>
        {
            if (cli.Arguments.Count != (cli.IsOn("--list") ? 0 : 2))
                throw CliException.Usage("specify either VERB KIND or --list", null, "See: swarmnet can-i --help");
            var identity = await cli.Api.GetIdentityAsync(
                cli.Text("--user"), cli.Arguments.ElementAtOrDefault(0), cli.Arguments.ElementAtOrDefault(1), ct);
            if (cli.IsOn("--list"))
            {
                RoleCommands.WritePermissions(cli.Out, identity.Permissions);
                return ExitCode.Ok;
            }
            cli.Out.WriteLine(identity.Allowed is true ? "yes" : "no");
            return identity.Allowed is true ? ExitCode.Ok : ExitCode.Failed;
        })
    {
        Examples =
            ["swarmnet can-i update service", "swarmnet can-i --user dev use host-mount", "swarmnet can-i --list"],
        Usage = new("[VERB KIND]", Min: 0, Max: 2),
        Flags =
        [
            Flag.Switch("--list", "List all granted permissions"),
            Flag.Text("--user", "Check for this user instead of yourself", "user"),
        ],
    };
}
