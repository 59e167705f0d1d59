using System.Net;
using Orchestrator.Core.Primitives.Firewalls;

namespace Orchestrator.Client.Commands.Machines;

/// <summary>For <c>machine add</c>, prints the ufw or firewalld commands that open a host's cluster ports.</summary>
/// <param name="nodes">the cluster's nodes; empty if it does not exist yet</param>
internal sealed class MachineFirewalls(
    IReadOnlyList<NodeDto> nodes, AddPlanner planner, IReadOnlyDictionary<Machine, AddPlan> plans, SwarmDto? swarm)
{
    public static bool MayBeActive(Machine machine) => machine.Facts.Has("ufw") || machine.Facts.Has("firewall-cmd");

    public async Task ReportAsync(Machine machine, CancellationToken ct)
    {
        var report = await machine.Shell.RunAsync("read the firewall", ["sh", "-c", ActiveFirewall.Script], ct);
        foreach (var firewall in ActiveFirewall.Parse(report))
        {
            var commands = firewall.CommandsFor(NeedsOf(machine));
            if (commands.Count > 0)
                machine.Report(string.Join("\n  ", commands.Prepend(
                    $"warning: {firewall.Name} lacks rules for the cluster. Run as root on this host:")));
            var hasUnlistedNodes = nodes.Count > plans.Keys.Count(other => other.IsMember);
            if (!machine.IsMember && hasUnlistedNodes)
                machine.Report("the firewalls of the other nodes must allow this host. To see their commands, name "
                    + "them in this command too, or run \"swarmnet doctor\" on each after the join.");
        }
    }

    private RequiredPorts NeedsOf(Machine machine)
    {
        var self = nodes.FirstOrDefault(node => node.Id == machine.Info?.Swarm.NodeId);
        var joining = plans.Keys.Where(other => other != machine && !other.IsMember).ToList();
        var isManager = self?.Spec.Role == "manager"
            || plans[machine].Membership is not (MembershipStep.None or MembershipStep.JoinAsWorker);
        var port = IPEndPoint.TryParse(self?.ManagerStatus?.Addr ?? "", out var known)
            ? known.Port
            : Core.Model.Defaults.ClusterPort;
        var dataPort = swarm is { DataPathPort: > 0 } ? (int)swarm.DataPathPort : Core.Model.Defaults.DataPort;
        return new([.. AddressesOf(nodes.Where(node => node != self)), .. joining.SelectMany(AddressesOf)], dataPort)
        {
            ClusterPort = isManager ? port : null,
            UnencryptedPeers = [.. joining.Where(other => WillHaveWireGuard(machine) && !WillHaveWireGuard(other))
                .SelectMany(AddressesOf)],
        };
    }

    private bool WillHaveWireGuard(Machine machine) =>
        machine.Facts.Has("wg") || plans[machine].Packages.Contains("wireguard-tools");

    /// <summary>Without a planned address, the daemon chooses one in the cluster's address family.</summary>
    private IEnumerable<IPAddress> AddressesOf(Machine machine)
    {
        if (plans[machine].Advertise is { } planned)
            return [planned];
        var known = AddressesOf(nodes).Concat(plans.Values.Select(plan => plan.Advertise))
            .FirstOrDefault(address => address is not null);
        return planner.CandidateAddresses(machine.Facts)
            .Where(address => known is null || address.AddressFamily == known.AddressFamily);
    }

    private static IEnumerable<IPAddress> AddressesOf(IEnumerable<NodeDto> nodes) => nodes
        .Select(node => IPAddress.TryParse(node.Status.Addr, out var address) ? address : null).OfType<IPAddress>();
}
