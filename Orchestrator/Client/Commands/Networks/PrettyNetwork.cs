using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Networks;

internal static class PrettyNetwork
{
    public static void Write(TextWriter output, NetworkDto network, DateTimeOffset now)
    {
        var text = new PrettyText(output);
        text.Line("ID", network.Id);
        text.Line("Name", network.Name);
        text.Map("Labels", network.Labels);
        text.Line("Driver", network.Driver);
        text.Line("Scope", network.Scope);
        text.Line("Created", network.Created == default ? null : Ages.Ago(network.Created, now));
        foreach (var pool in network.Ipam.Config ?? [])
        {
            text.Line("Subnet", pool.Subnet);
            text.Line("Gateway", pool.Gateway, 1);
            text.Line("IP range", pool.IpRange, 1);
            text.List("Reserved addresses", pool.AuxiliaryAddresses?.Select(pair => $"{pair.Value} ({pair.Key})"), 1);
        }
        text.Line("Internal", network.Internal ? "yes: outbound traffic is blocked" : null);
        text.Line("Attachable", network.Attachable ? "yes: standalone containers can attach" : null);
        text.Line("Ingress", network.Ingress ? "yes: used by the routing mesh" : null);
        text.Line("Shared by", network.SharedBy);
        text.List("Shared with", network.SharedWith);
        text.Line("Config from", network.ConfigFrom.Network);
        text.Map("Options", network.Options);
        text.List("Nodes", network.Peers?.Select(peer => $"{peer.Name} ({peer.Ip})"));
        foreach (var (name, service) in network.Services ?? new Dictionary<string, NetworkServiceDto>())
        {
            text.Line("Service", name);
            text.Line("Virtual IP", service.VirtualIp, 1);
            foreach (var task in service.Tasks)
                text.Line("Task", $"{task.EndpointIp} {task.Name} on {task.Info?.GetValueOrDefault("Host IP")}", 1);
        }
    }
}
