using System.Net;
using System.Text;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks.Policies;

/// <summary>The nftables table that enforces ingress allow-lists (like a NetworkPolicy) for local tasks, whose
/// interfaces are named <c>t*</c>. Updates change set elements, never existing rules: a packet that traverses a chain
/// while its rules are replaced could be rejected wrongly, which would reset a valid connection. Pure.</summary>
/// <param name="Services">ids of the services that have a chain</param>
internal sealed record CallerFilter(SortedSet<string> Services, SortedSet<RuleElement> Elements)
{
    private const string Table = "inet sn_policy";

    /// <summary>The "guarded" maps send the packets of each task with an allow-list to its service's chain. Two sources
    /// are always accepted: clients of published ports, which have a conntrack mark (see <see cref="RouterRules"/>),
    /// and the proxies of other nodes, which connect from 169.254.0.0/18 and enforce the allow-list themselves.
    /// Packets from an unknown address are dropped, not rejected: the sender may be a new task, and this node may know
    /// its address by the time it retransmits.</summary>
    private const string BaseRules = $$"""
        table {{Table}} {
          map guarded4 { type ipv4_addr : verdict; }
          map guarded6 { type ipv6_addr : verdict; }
          set known4 { type ipv4_addr; }
          set known6 { type ipv6_addr; }
          chain calls { type filter hook forward priority filter - 1;
            ct mark 0x1-0x10000 accept
            ct state related accept
            ct mark 0 ct original ip saddr 169.254.0.0/18 accept
            ct direction original oifname "t*" ip daddr vmap @guarded4
            ct direction original oifname "t*" ip6 daddr vmap @guarded6
            ct direction reply iifname "t*" ip saddr vmap @guarded4
            ct direction reply iifname "t*" ip6 saddr vmap @guarded6
          }
          chain deny {
            ct original ip saddr @known4 goto refuse
            ct original ip6 saddr @known6 goto refuse
            drop
          }
          chain refuse {
            meta l4proto tcp reject with tcp reset
            reject
          }
        }

        """;

    /// <summary>Each service has sets of sources allowed on any port, source and port pairs, and open ports.</summary>
    private static readonly ImmutableArray<string> SetKinds = ["any4", "any6", "port4", "port6", "open"];

    internal static CallerFilter Of(NetworkView view, ImmutableArray<TaskWithPolicy> tasks)
    {
        var filter = new CallerFilter(new(StringComparer.Ordinal), new(RuleElement.Order));
        var isolatedByService = tasks.Where(task => task.Policy.RestrictsCallers).ToLookup(task => task.Service);
        if (isolatedByService.Count == 0)
            return filter;
        var addresses = view.Tasks.Values
            .SelectMany(task => task.Addresses.Ips(), (task, address) => (task.Service, Address: address))
            .ToLookup(pair => pair.Service, pair => pair.Address);
        foreach (var address in addresses.SelectMany(all => all))
            filter.Add($"known{address.Version()}", $"{address}");
        foreach (var localTasks in isolatedByService)
            filter.AddService(localTasks.Key.Value, [.. localTasks], addresses);
        return filter;
    }

    private void AddService(string id, TaskWithPolicy[] localTasks, ILookup<ServiceId, IPAddress> addresses)
    {
        Services.Add(id);
        foreach (var address in localTasks.SelectMany(task => task.Addresses))
            Add($"guarded{address.Version()}", $"{address}", $"goto to_{id}");
        foreach (var port in localTasks[0].Policy.OpenPorts)
            Add($"open_{id}", $"{port}");
        foreach (var source in localTasks[0].Policy.AllowFrom)
            foreach (var address in addresses[source.Service])
                if (source.Port == 0)
                    Add($"any{address.Version()}_{id}", $"{address}");
                else
                    Add($"port{address.Version()}_{id}", $"{address} . {source.Port}");
    }

    /// <returns>one transaction for <c>nft -f</c>; empty if nothing changes</returns>
    /// <param name="before">the filter that was applied last; null if the current rules are unknown</param>
    internal string ChangesSince(CallerFilter? before)
    {
        if (Services.Count == 0) // no table is needed
            return before is { Services.Count: 0 } ? "" : Nftables.DeleteTable(Table);
        var hasTable = before is { Services.Count: > 0 };
        var text = new StringBuilder(hasTable ? "" : Nftables.DeleteTable(Table) + BaseRules);
        var (oldServices, oldElements) = (before?.Services ?? [], before?.Elements ?? new(RuleElement.Order));
        foreach (var id in Services.Except(oldServices))
            text.Append(ChainOf(id));

        // The sets of a removed chain are deleted with their elements, which packets in that chain still need.
        var removed = oldServices.Except(Services).ToArray();
        var removedSets = removed.SelectMany(SetsOf).ToHashSet();
        RouterChange.AddElements(
            text, "delete", oldElements.Except(Elements).Where(element => !removedSets.Contains(element.Set)));
        RouterChange.AddElements(text, "add", Elements.Except(oldElements));
        foreach (var id in removed)
            text.Append($"flush chain {Table} to_{id}\ndelete chain {Table} to_{id}\n")
                .AppendJoin("", SetsOf(id).Select(set => $"delete set {set}\n"));
        return text.ToString();
    }

    private void Add(string set, string key, string value = "") => Elements.Add(new($"{Table} {set}", key, value));

    private static IEnumerable<string> SetsOf(string id) => SetKinds.Select(kind => $"{Table} {kind}_{id}");

    /// <summary>Replies are checked too, so that a stream to a client ends when it is no longer allowed.</summary>
    private static string ChainOf(string id) => $$"""
        table {{Table}} {
          set any4_{{id}} { type ipv4_addr; }
          set any6_{{id}} { type ipv6_addr; }
          set port4_{{id}} { type ipv4_addr . inet_service; }
          set port6_{{id}} { type ipv6_addr . inet_service; }
          set open_{{id}} { type inet_service; }
          chain to_{{id}} {
            ct original ip saddr @any4_{{id}} accept
            ct original ip6 saddr @any6_{{id}} accept
            meta l4proto != { tcp, udp, sctp } goto deny
            ct direction original th dport @open_{{id}} accept
            ct direction reply th sport @open_{{id}} accept
            ct direction original ip saddr . th dport @port4_{{id}} accept
            ct direction original ip6 saddr . th dport @port6_{{id}} accept
            ct direction reply ip daddr . th sport @port4_{{id}} accept
            ct direction reply ip6 daddr . th sport @port6_{{id}} accept
            goto deny
          }
        }

        """;
}
