using System.CommandLine;
using Orchestrator.Client.Commands.Info;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Machines;

internal static class MachineCommands
{
    private const string PasswordFlag = "--sudo-password-file";
    private const string IgnoreCluster = "To use only the hosts that you name: swarmnet --context default machine …";

    public static CommandEntry Entry => new("machine", "Install, upgrade and reboot hosts", CommandTopic.Cluster)
    {
        Children =
        [
            new("add", "Install swarmnet on hosts and join them") { Build = MachineAdd.Build },
            new("ls", "List the nodes with their ssh destinations") { Aliases = ["list"], Build = BuildList },
            new("reboot", "Drain, patch and reboot hosts one at a time") { Build = MachineReboot.Build },
            new("rm", "Drain hosts and remove them") { Aliases = ["remove"], Build = MachineRemove.Build },
            new("upgrade", "Upgrade hosts one at a time") { Build = MachineUpgrade.Build },
        ],
    };

    public static Option[] CommonFlags() =>
    [
        Flag.Switch(MachineGroup.DryRunFlag, "Check the hosts and print the steps without changing anything"),
        Flag.Text(PasswordFlag, "Read the sudo password from this file (- for standard input)", "file"),
    ];

    /// <summary>Call it before any connection, because the selected context may need the password too.</summary>
    public static void ReadPasswordFile(Invocation cli)
    {
        if (cli.Text(PasswordFlag) is { } path)
            cli.Context.SudoPasswords.ReadFile(cli.Context, path, PasswordFlag);
    }

    public static TimeSpan? Timeout(Invocation cli) => cli.Parse("--timeout", text =>
        DurationSyntax.TryParse(text, out var time) && time > TimeSpan.Zero
            ? time
            : throw new FormatException($"\"{text}\" is not a positive duration, such as 5m"));

    /// <param name="path">the command's, for a hint</param>
    public static IEnumerable<SshAddress> NamedOrAllHosts(
        Invocation cli, string path, IReadOnlyList<NodeDto> nodes, MachineRecords records)
    {
        if (cli.Arguments.Count > 0)
            return cli.Arguments.Select(text => Resolve(text, nodes, records));
        var unknown = nodes.Where(node => records.Find(node.Id) is null).Select(NameSearch.NameOf).ToList();
        if (nodes.Count == 0 || unknown.Count > 0)
            throw CliException.Usage(
                nodes.Count == 0 ? "no cluster is selected"
                    : $"the ssh destinations of these nodes are unknown: {string.Join(", ", unknown)}",
                null, $"Name the hosts once: swarmnet {path} USER@HOST...");
        return nodes.OrderBy(NameSearch.NameOf, NaturalOrder.Instance).Select(node => records.Find(node.Id)!);
    }

    public static SshAddress ParseHost(string text)
    {
        try
        {
            return SshAddress.ParseDestination(text);
        }
        catch (FormatException)
        {
            // The text is not repeated, because it may hold a password.
            throw CliException.Usage(
                "a host is not valid: use [USER@]HOST[:PORT] with letters, digits and . _ - only", null,
                "A name cannot start with a dash. Put an IPv6 address in brackets, and options in ~/.ssh/config.");
        }
    }

    /// <summary>The recorded destination of the node with this name or ID, or else the text as a destination.</summary>
    public static SshAddress Resolve(string text, IReadOnlyList<NodeDto> nodes, MachineRecords records) =>
        (NodeNamed(text, nodes) is { } node ? records.Find(node.Id) : null) ?? ParseHost(text);

    public static NodeDto? NodeNamed(string text, IReadOnlyList<NodeDto> nodes) =>
        nodes.Where(node => node.Id == text || NameSearch.NameOf(node) == text).ToList() switch
        {
            [var node] => node,
            [] => null,
            _ => throw CliException.Usage($"several nodes are named {text}: use a node ID or USER@HOST"),
        };

    /// <summary>Fails if the selected cluster does not respond, so that no second one is created by accident.</summary>
    /// <returns>null if no context or host is selected and this computer is not a manager</returns>
    public static async Task<ApiClient?> SelectedClusterAsync(Invocation cli, CancellationToken ct)
    {
        var isImplicit = cli.Globals.Host is null && cli.Address.ToString() == ApiAddress.Default;
        if (isImplicit && !HasLocalDaemon(cli))
            return null;
        try
        {
            var info = (await cli.Api.GetInfoAsync(ct)).Swarm;
            return isImplicit && info is { ControlAvailable: false, LocalNodeState: not "locked" } ? null : cli.Api;
        }
        catch (CliException e) when (!isImplicit)
        {
            throw e.WithFix($"{e.Fix}\n{IgnoreCluster}".Trim());
        }
    }

    public static bool HasLocalDaemon(Invocation cli) => cli.Context.PathExists(ApiAddress.Default["unix://".Length..]);

    public static string? Label(NodeDto node, string name) => node.Description.Engine.Labels?.GetValueOrDefault(name);

    private static CliCommand BuildList() => new(
        "machine ls", "List the nodes with their versions and the ssh destinations that this computer has recorded.",
        ListAsync)
    {
        Examples = ["swarmnet machine ls"],
        Flags = [Flag.Quiet("Only print names"), Flag.Format("table, json, or a template like '{{.SSH}}'")],
    };

    private static async Task ListAsync(Invocation cli, CancellationToken ct)
    {
        var nodes = await cli.Api.ListNodesAsync(null, ct);
        var records = new MachineRecords(cli.Context);
        new ListView<NodeDto>(
            [
                new("ID", "ID", node => node.Id),
                new("Name", "NAME", NameSearch.NameOf),
                new("SSH", "SSH", node => records.Find(node.Id)?.Destination ?? ""),
                new("Role", "ROLE", node => node.Spec.Role ?? ""),
                new("Status", "STATUS", node => TextFormat.Capitalize(node.Status.State)),
                new("Version", "VERSION", node => Label(node, LabelNames.Version) ?? ""),
                new("Architecture", "ARCHITECTURE", node => node.Description.Platform.Architecture ?? ""),
                new("Address", "ADDRESS", node => node.Status.Addr ?? ""),
            ],
            ["Name", "SSH", "Role", "Status", "Version", "Architecture", "Address"])
            .Write(cli, [.. nodes.OrderBy(NameSearch.NameOf, NaturalOrder.Instance)], NameSearch.NameOf);
    }
}
