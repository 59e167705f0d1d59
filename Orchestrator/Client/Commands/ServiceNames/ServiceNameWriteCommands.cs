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
        OneArgument = "NAME",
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
        OneArgument = "NAME",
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

    private static async Task<int> CreateAsync(Invocation run, CancellationToken ct)
    {
        if (!run.Has("--network"))
            throw CliException.Usage("--network is required: a service name belongs to one overlay network");
        var spec = WithCommonFlags(run, new ServiceNameSpecDto
        {
            Name = run.Arguments[0],
            Labels = run.Map("--label"),
            Services = run.List("--service"),
            Ports = run.ParseEach("--port", ServiceNamePortSyntax.Parse),
        });
        return Report(run, await run.Api.CreateServiceNameAsync(spec, ct));
    }

    private static async Task<int> UpdateAsync(Invocation run, CancellationToken ct)
    {
        var stored = await NameSearch.WithHintAsync(
            run, ServiceNameClient.Kind, run.Arguments[0], run.Api.GetServiceNameAsync, ct);
        var spec = WithCommonFlags(run, stored.Spec) with
        {
            Services = ServicesOf(run, stored.Spec.Services ?? []),
            Ports = PortsOf(run, stored.Spec.Ports ?? []),
            Labels = run.EditLabels(stored.Spec.Labels),
        };
        if (stored.Spec.Ports is [_, ..] && spec is { Ports: [], Headless: false, ExternalName: null or "" })
            run.Error.WriteLine("Warning: without a port map, every port leads to the same port of the tasks");
        return Report(run, await run.Api.UpdateServiceNameAsync(stored, spec, ct));
    }

    private static ServiceNameSpecDto WithCommonFlags(Invocation run, ServiceNameSpecDto spec)
    {
        return spec with
        {
            Network = run.Text("--network") ?? spec.Network,
            DnsName = run.Text("--dns-name") ?? spec.DnsName,
            ExternalName = run.Text("--external-name") ?? spec.ExternalName,
            Headless = Switch("--headless", spec.Headless),
            PublishNotReady = Switch("--publish-not-ready", spec.PublishNotReady),
            BySource = run.Choice("--balance", "roundrobin", "source") is { } method
                ? method == "source"
                : spec.BySource,
        };

        bool Switch(string flag, bool current) => run.IsGiven(flag) ? run.IsOn(flag) : current;
    }

    private static string[] ServicesOf(Invocation run, IReadOnlyList<string> current)
    {
        var (removed, names) = (run.List("--service-rm"), StringComparer.OrdinalIgnoreCase);
        ListFlag.WarnIfMissing(run, "--service-rm", removed.Except(current, names));
        return [.. current.Except(removed, names).Union(run.List("--service-add"), names)];
    }

    private static ServiceNamePortDto[] PortsOf(Invocation run, IReadOnlyList<ServiceNamePortDto> current)
    {
        var removed = run.ParseEach("--port-rm", ServiceNamePortSyntax.Parse).Select(KeyOf).ToArray();
        var added = run.ParseEach("--port-add", ServiceNamePortSyntax.Parse);
        ListFlag.WarnIfMissing(run, "--port-rm", removed.Except(current.Select(KeyOf)));
        return [.. current.ExceptBy(removed.Concat(added.Select(KeyOf)), KeyOf), .. added];

        static string KeyOf(ServiceNamePortDto port) => $"{port.Port}/{port.Protocol}";
    }

    private static int Report(Invocation run, ServiceNameDto name)
    {
        foreach (var warning in name.Warnings)
            run.Error.WriteLine($"Warning: {warning}");
        run.Out.WriteLine(name.Spec.Name);
        return ExitCode.Ok;
    }
}
