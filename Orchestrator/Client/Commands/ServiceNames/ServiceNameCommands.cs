using System.Globalization;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Syntax;

namespace Orchestrator.Client.Commands.ServiceNames;

/// <summary>A service name is a DNS name and virtual IP in front of services, like a Kubernetes Service.</summary>
internal static class ServiceNameCommands
{
    public static CliCommand BuildList() => new("service-name ls", "List service names.", ListAsync)
    {
        Examples = ["swarmnet service-name ls", "swarmnet service-name ls --filter service=web"],
        Flags = [Flag.Filter("label, name, service"), Flag.Format(), Flag.Quiet("Only print names")],
    };

    public static CliCommand BuildInspect() => new(
        "service-name inspect", "Show the details of service names.",
        (cli, ct) => InspectRun.ShowAsync(
            cli,
            name => NameSearch.WithHintAsync(cli, ServiceNameClient.Kind, name, cli.Api.InspectServiceNameAsync, ct),
            name => WritePretty(cli, name)))
    {
        Examples = ["swarmnet service-name inspect --pretty shop"],
        Names = ServiceNameClient.Kind,
        Flags = InspectRun.Flags("{{.FullName}}"),
    };

    public static CliCommand BuildRemove() => new(
        "service-name rm", "Remove service names. Their services keep running.",
        (cli, ct) => BatchRun.EchoEachAsync(cli, name =>
            NameSearch.WithHintAsync(cli, ServiceNameClient.Kind, name, cli.Api.RemoveServiceNameAsync, ct)))
    {
        Examples = ["swarmnet service-name rm shop"], Names = ServiceNameClient.Kind,
    };

    /// <summary><c>shop (10.0.1.7, 80:8080/tcp)</c></summary>
    public static string Summary(ServiceNameDto name) =>
        $"{name.Spec.DnsName} ({string.Join(", ", PortsOf(name).Prepend(AddressOf(name)))})";

    private static async Task ListAsync(Invocation cli, CancellationToken ct)
    {
        var view = new ListView<ServiceNameDto>(
            [
                new("ID", "ID", name => name.Id, IsShown: false),
                new("Name", "NAME", name => name.Spec.Name ?? ""),
                new("DnsName", "DNS NAME", name => name.Spec.DnsName ?? ""),
                new("Network", "NETWORK", name => name.Spec.Network ?? ""),
                new("Address", "ADDRESS", AddressOf),
                new("Ports", "PORTS", name => string.Join(", ", PortsOf(name))),
                new("Services", "SERVICES", name => string.Join(", ", name.Spec.Services ?? [])),
                new("Ready", "READY TASKS", ReadyOf),
                new("Labels", "LABELS", name => TextFormat.Labels(name.Spec.Labels), IsShown: false),
            ]);
        var names = await cli.Api.ListServiceNamesAsync(FilterSyntax.ToJson(cli.Filters()), ct);
        view.Write(cli, names, name => name.Spec.Name);
    }

    private static void WritePretty(Invocation cli, ServiceNameDto name)
    {
        var text = new PrettyText(cli.Out);
        text.Line("ID", name.Id);
        text.Line("Name", name.Spec.Name);
        text.Map("Labels", name.Spec.Labels);
        text.Line("Created", Ages.Ago(name.CreatedAt, cli.Now));
        text.Line("DNS name", $"{name.Spec.DnsName}, {name.FullName}");
        text.Line("Network", name.Spec.Network);
        text.Line("Address", AddressOf(name));
        text.List("Ports", PortsOf(name));
        text.List("Services", name.Spec.Services);
        text.Line("Ready tasks", ReadyOf(name));
        text.Line("Publish not ready", name.Spec.PublishNotReady ? "yes" : null);
        text.Line("Balancing", name.Spec.BySource ? "by source address" : null);
        foreach (var warning in name.Warnings)
            text.Line("Warning", warning);
    }

    private static string AddressOf(ServiceNameDto name) => name.Spec switch
    {
        { ExternalName: { } host } => $"CNAME {host}",
        { Headless: true } => "headless",
        _ => string.Join(", ", name.Addresses),
    };

    private static string ReadyOf(ServiceNameDto name) =>
        name.Spec.ExternalName is null ? name.ReadyTasks.ToString(CultureInfo.InvariantCulture) : "";

    private static IEnumerable<string> PortsOf(ServiceNameDto name) =>
        (name.Spec.Ports ?? []).Select(ServiceNamePortSyntax.Format);
}
