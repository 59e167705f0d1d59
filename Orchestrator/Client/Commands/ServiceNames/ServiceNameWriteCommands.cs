using System.CommandLine;
using Orchestrator.Client.Specs;

namespace Orchestrator.Client.Commands.ServiceNames;

internal static class ServiceNameWriteCommands
{
    private const string PortForm = "[NAME=]PORT[:TARGET][/PROTOCOL]";

    public static CliCommand BuildCreate() => new(
        "service-name create", "Create a DNS name with its own address and port map over one or more services.",
        CreateAsync)
    {
        Examples =
        [
            "swarmnet service-name create shop --network front --service blue --service green --port 80:8080",
            "swarmnet service-name create peers --network back --service etcd --headless --publish-not-ready",
        ],
        Usage = ArgumentSyntax.Exactly(1, "NAME"),
        Flags =
        [
            .. CommonFlags(),
            Flag.List("--service", "Service whose tasks get the traffic", "service"),
            Flag.List("--port", $"Map a port: {PortForm} (default: all ports, unchanged)", "port"),
            Flag.List("--label", "Set a label, key=value"),
        ],
    };

    public static CliCommand BuildUpdate() => new(
        "service-name update", "Change a service name. It keeps its address.", UpdateAsync)
    {
        Examples = ["swarmnet service-name update shop --service-add green --service-rm blue"],
        Completes = ServiceNameClient.Kind,
        Usage = ArgumentSyntax.Exactly(1, "NAME"),
        Flags =
        [
            .. CommonFlags(),
            Flag.List("--service-add", "Add a service", "service"),
            Flag.List("--service-rm", "Remove a service", "service"),
            Flag.List("--port-add", $"Add or replace a port: {PortForm}", "port"),
            Flag.List("--port-rm", "Remove a port: PORT[/PROTOCOL]", "port"),
            Flag.List("--label-add", "Add or replace a label, key=value"),
            Flag.List("--label-rm", "Remove a label by its key"),
        ],
    };

    private static IEnumerable<Option> CommonFlags() =>
    [
        Flag.Text("--network", "Overlay network on which the name resolves", "network"),
        Flag.Text("--dns-name", "Name that clients resolve (default: NAME)", "name"),
        Flag.Text("--external-name", "Resolve as a CNAME for this host name, instead of to services", "host"),
        Flag.Switch("--headless", "Resolve to the addresses of the tasks, without a virtual address"),
        Flag.Switch("--publish-not-ready", "Include tasks that are not ready yet"),
        Flag.Text("--balance", "roundrobin (default), or source to keep each client address on one task", "method"),
    ];

    private static async Task CreateAsync(Invocation cli, CancellationToken ct)
    {
        if (!cli.Has("--network"))
            throw CliException.Usage("--network is required: a service name belongs to one overlay network");
        var spec = WithCommonFlags(cli, new ServiceNameSpecDto
        {
            Name = cli.Arguments[0],
            Labels = cli.Map("--label"),
            Services = cli.List("--service"),
            Ports = cli.ParseEach("--port", ServiceNamePortSyntax.Parse),
        });
        Report(cli, await cli.Api.CreateServiceNameAsync(spec, ct));
    }

    private static async Task UpdateAsync(Invocation cli, CancellationToken ct)
    {
        var stored = await NameSearch.WithHintAsync(
            cli, ServiceNameClient.Kind, cli.Arguments[0], cli.Api.GetServiceNameAsync, ct);
        var spec = WithCommonFlags(cli, stored.Spec) with
        {
            Services = ServicesOf(cli, stored.Spec.Services ?? []),
            Ports = PortsOf(cli, stored.Spec.Ports ?? []),
            Labels = cli.EditLabels(stored.Spec.Labels),
        };
        if (stored.Spec.Ports is [_, ..] && spec is { Ports: [], Headless: false, ExternalName: null or "" })
            cli.Error.WriteLine("Warning: without a port map, every port leads to the same port of the tasks");
        Report(cli, await cli.Api.UpdateServiceNameAsync(stored, spec, ct));
    }

    private static ServiceNameSpecDto WithCommonFlags(Invocation cli, ServiceNameSpecDto spec)
    {
        return spec with
        {
            Network = cli.Text("--network") ?? spec.Network,
            DnsName = cli.Text("--dns-name") ?? spec.DnsName,
            ExternalName = cli.Text("--external-name") ?? spec.ExternalName,
            Headless = Switch("--headless", spec.Headless),
            PublishNotReady = Switch("--publish-not-ready", spec.PublishNotReady),
            BySource = cli.Choice("--balance", "roundrobin", "source") is { } method
                ? method == "source"
                : spec.BySource,
        };

        bool Switch(string flag, bool current) => cli.IsGiven(flag) ? cli.IsOn(flag) : current;
    }

    private static string[] ServicesOf(Invocation cli, IReadOnlyList<string> current)
    {
        var (removed, names) = (cli.List("--service-rm"), StringComparer.OrdinalIgnoreCase);
        ListFlag.WarnIfMissing(cli, "--service-rm", removed.Except(current, names));
        return [.. current.Except(removed, names).Union(cli.List("--service-add"), names)];
    }

    private static ServiceNamePortDto[] PortsOf(Invocation cli, IReadOnlyList<ServiceNamePortDto> current)
    {
        var removed = cli.ParseEach("--port-rm", ServiceNamePortSyntax.Parse).Select(KeyOf).ToArray();
        var added = cli.ParseEach("--port-add", ServiceNamePortSyntax.Parse);
        ListFlag.WarnIfMissing(cli, "--port-rm", removed.Except(current.Select(KeyOf)));
        return [.. current.ExceptBy(removed.Concat(added.Select(KeyOf)), KeyOf), .. added];

        static string KeyOf(ServiceNamePortDto port) => $"{port.Port}/{port.Protocol}";
    }

    private static void Report(Invocation cli, ServiceNameDto name)
    {
        cli.Warn(name.Warnings);
        cli.Out.WriteLine(name.Spec.Name);
    }
}
