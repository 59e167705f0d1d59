using Orchestrator.Tests.Integration.Backups;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>A task's checks and its program call the same name, and must reach different tasks.</summary>
[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class OwnNameLabTests : ManualTests
{
    [Test]
    public async Task Checks_reach_their_own_task_while_members_join_by_the_same_name()
    {
        await StartClusterAsync(hosts: 1);
        await RunAsync($$"""
            cat >check <<'END'
            for name in ring ring ring tasks.ring tasks.ring; do
              [ "$(wget -qO- http://$name/me)" = "$(hostname)" ] || exit 1
            done
            END
            cat >member <<'END'
            hostname >/www/me && httpd -h /www
            members() { for ip in $(nslookup -type=a ring. | awk '/^Address: /{print $2}'); do wget -qO- http://$ip/me; done; }
            until members | grep -qv "$(hostname)"; do sleep 1; done
            touch /joined && exec sleep 3600
            END
            swarmnet config create check check && swarmnet config create member member && swarmnet network create net
            {{Create}} --pull never --name ring --network net --replicas 2 --config check --config member --update-monitor 1s \
              --stop-grace-period 0s --health-cmd 'wget -qO- http://ring/me && sh /check && test -e /joined' \
              --health-interval 1s --health-retries 1000 --ready-cmd 'sh /check' nginx:latest sh /member
            swarmnet service scale ring=3
            """);

        var address = await RunAsync("swarmnet service inspect ring --format '{{(index .Endpoint.VirtualIPs 0).Addr}}'");
        Assert.That(await RunAsync("swarmnet exec ring nslookup -type=a ring."), Does.Contain(address.Split('/')[0]));
    }
}
