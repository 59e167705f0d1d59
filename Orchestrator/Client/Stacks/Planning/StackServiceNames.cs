using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Plans <c>x-swarmnet-names</c>: DNS names that resolve to services, like Kubernetes Services.</summary>
internal static class StackServiceNames
{
    public static ImmutableArray<DesiredServiceNameDto> Plan(
        Section root, Stack stack, ImmutableArray<PlannedService> services)
    {
        var names = root.Children("x-swarmnet-names").ToArray();
        string[] defined = names.Length == 0 ? [] : [.. root.Child("services")?.Entries.Select(pair => pair.Key) ?? []];
        return [.. names.Select(name => Plan(name.Key, name.Value, stack, services, defined))];
    }

    /// <param name="defined">the keys of all services, including those of inactive profiles</param>
    private static DesiredServiceNameDto Plan(
        string key, Section name, Stack stack, ImmutableArray<PlannedService> services, string[] defined)
    {
        var networkKey = name.Text("network") ?? StackNetworks.Default;
        var network = stack.Networks.Use(networkKey, name.LocationOf("network"), name.PathOf("network"));
        var listed = name.Texts("services");
        foreach (var item in listed)
            if (!defined.Contains(item.Text))
                name.Error("services", $"service \"{Excerpt.Of(item.Text)}\" is not defined. "
                    + Suggestions.DidYouMean(Excerpt.Of(item.Text), defined), item.Location);
            else if (network is not null && services.FirstOrDefault(service => service.Key == item.Text) is { } planned
                && planned.Spec.TaskTemplate?.Networks?.Any(joined => joined.Target == network) != true)
                name.Error("services", $"service \"{item.Text}\" is not on the network \"{networkKey}\": set "
                    + "\"network\" to one of its networks", item.Location);
        var spec = new ServiceNameSpecDto
        {
            Name = stack.Naming.NameOf(key),
            DnsName = key,
            Labels = stack.Naming.Label(name.Map("labels")),
            Network = network ?? networkKey,
            Services = [.. listed.Select(item => stack.Naming.HostNameOf(item.Text))],
            Ports = [.. PortsOf(name)],
            Headless = name.Flag("headless") ?? false,
            PublishNotReady = name.Flag("publish_not_ready") ?? false,
            BySource = name.Choice("balance", "roundrobin", "source") == "source",
            ExternalName = name.Text("external_name"),
        };
        name.ReportUnknownKeys();
        if (ServiceNameRules.ProblemOf(spec) is { } problem)
            name.Error(problem);
        else if (spec is { Services: [], ExternalName: null or "" })
            name.Error("leads nowhere: set \"services\" or \"external_name\"");
        return new() { Spec = spec, Location = $"{name.Location}" };
    }

    private static List<ServiceNamePortDto> PortsOf(Section name)
    {
        var ports = new List<ServiceNamePortDto>();
        foreach (var item in name.Texts("ports"))
            try
            {
                ports.Add(ServiceNamePortSyntax.Parse(item.Text));
            }
            catch (FormatException e)
            {
                name.Error("ports", e.Message, item.Location);
            }
        return ports;
    }
}
