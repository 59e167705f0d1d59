using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Backups;

/// <summary>Follows "A host has died" from a client whose ssh context names the dead host, which also had the database.</summary>
[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class DeadContextHostTests : ManualTests
{
    private const string Query = "swarmnet exec shop_db psql -U postgres -Atc 'select count(*) from orders'";

    /// <summary>Only the site declares its dependency.</summary>
    private const string Project = """
        cat >compose.yaml <<'END'
        x-app: &app {image: "busybox:local", init: true}
        services:
          db:
            image: postgres:17
            environment: {POSTGRES_PASSWORD_FILE: /etc/hostname}
            volumes: ["data:/var/lib/postgresql/data"]
            healthcheck: {test: pg_isready -h 127.0.0.1, interval: 3s, start_period: 3m}
            deploy: {placement: {constraints: [node.labels.db==true]}}
          web:
            <<: *app
            command: httpd -f -p 80 -h /site
            configs: [{source: page, target: /site/cgi-bin/index.cgi, mode: 0755}]
            depends_on: {db: {condition: service_healthy}}
            deploy:
              labels: {swarmnet.domain: shop.test, swarmnet.domain.port: "80", swarmnet.domain.tls: "off"}
              placement: {constraints: [node.hostname==host2]}
          worker:
            <<: *app
            command: sh -c 'while nc -w 2 db 5432 </dev/null; do sleep 3; done; exit 1'
            deploy: {placement: {constraints: [node.hostname==host3]}, restart_policy: {delay: 15s}}
        configs:
          page:
            content: |
              #!/bin/sh
              if nc -w 2 db 5432 </dev/null; then printf '\r\nopen\n'; else printf 'Status: 500 Error\r\n\r\n'; fi
        volumes: {data: {name: data}}
        END
        """;

    private const string Chat = """
        import http.server, sys
        class Chat(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                with open(sys.argv[1], "ab") as log:
                    log.write(self.rfile.read(int(self.headers["Content-Length"])) + b"\n")
                self.send_response(200)
                self.end_headers()
                self.wfile.write(b"thanks")
            def log_message(self, *args):
                pass
        http.server.HTTPServer(("", 9000), Chat).serve_forever()
        """;

    private string Home => Directory.CreateDirectory($"{Lab.Directory}/laptop").FullName;

    private string Visit => $"curl --noproxy '*' -sm 9 -H 'Host: shop.test' http://{Lab.Address(2)}/";

    /// <summary>The first line of each message.</summary>
    private string[] Messages => [.. File.ReadLines($"{Home}/chat").Select(line => ((string)JsonNode.Parse(line)!["text"]!).Split('\n')[0])];

    protected override string[] Shell => [.. Lab.Command, "client", "env", "-u", "XDG_CONFIG_HOME", $"HOME={Home}"];

    [Test]
    public async Task The_same_context_recovers_the_database_and_the_chat_gets_at_most_two_problems()
    {
        await StartAsync();
        using var chat = Lab.StartInClient("python3", "-c", Chat, $"{Home}/chat");
        await RunAsync("swarmnet webhook create --payload slack --url http://192.0.2.10:9000/ --event 'problem.*' chat");
        await AwaitAsync("swarmnet webhook test chat", "HTTP 200\nthanks");
        using var visitors = Lab.StartInClient("sh", "-c", $"while sleep 0.5; do {Visit} >/dev/null; done");
        await AwaitAsync(Visit, "open");
        await RequireTunnelAsync();

        await Lab.Cut(1);
        await Manager.Kill9Async();
        await AwaitAsync("swarmnet node ls", "host1 +Down");
        await RunAsync(BlocksOf("dead-host.md", "A host has died")[0]);
        await AwaitAsync("swarmnet doctor", "(?s)shop.test of service shop_web: failing");
        await AwaitAsync("cat chat", "node host1 is down.*affects: shop_db, shop_web");
        await RunAsync(BlocksOf("dead-host.md", "A worker")[0].Replace("host2", "host1"));

        Assert.That(await RunAsync(Query), Is.EqualTo("100"));
        await AwaitAsync(Visit, "open");
        await Eventually.Get(
            "the end of all problems", () => Task.FromResult(Problems("open")), open => open.SequenceEqual(Problems("resolve")),
            TimeSpan.FromMinutes(8), pauseMs: 250);
        await TestContext.Out.WriteLineAsync(await File.ReadAllTextAsync($"{Home}/chat"));
        Assert.That(Problems("open"), Has.Length.InRange(1, 2));
        Assert.That(await File.ReadAllTextAsync($"{Home}/chat"), Does.Not.Contain("rollback"));
        Assert.That(await RunAsync("swarmnet context ls --format '{{.Hosts}}'"), Does.EndWith($"ssh://root@{Lab.Address(1)}"));
    }

    private string[] Problems(string action) =>
        [.. Messages.Select(line => line.Split($"problem {action}: ")).Where(parts => parts.Length > 1).Select(parts => parts[1]).Distinct().Order()];

    private async Task StartAsync()
    {
        await StartClusterAsync(hosts: 3);
        await Cluster.PromoteAllAsync();
        var images = (await Programs.RunAsync($"{Programs.RepositoryRoot}/scripts/lab-cache", "images")).Succeeded();
        await Task.WhenAll(Lab.DockerAsync(1, "load", "-qi", images), Lab.DockerAsync(2, "load", "-qi", images));
        await RunAsync($"""
            ssh-keygen -q -t ed25519 -N '' -f key; echo "* $(cat key.pub)" >known
            printf '%s\n' "HostKey $HOME/key" "AuthorizedKeysFile $HOME/key.pub" 'StrictModes no' 'PidFile none' \
              "SetEnv PATH=$HOME:/usr/bin:/bin HOME=/nonexistent" >sshd.conf
            printf '#!/bin/sh\nexec /usr/bin/ssh -F none -i %s/key -o UserKnownHostsFile=%s/known "$@"\n' ~ ~ >ssh; chmod +x ssh
            {Project}
            """);
        for (var host = 1; host <= 3; host++)
            (await Lab.RunAsync(host, "sh", "-ec", $"mkdir -p /run/sshd /run/swarmnet; ln -s {Cluster.Daemon(host).Socket} "
                + $"/run/swarmnet/swarmnet.sock; /usr/sbin/sshd -f {Home}/sshd.conf")).Succeeded();
        await RunEachAsync($"""
            swarmnet context create prod --host ssh://root@{Lab.Address(1)}; swarmnet context use prod
            echo correct horse battery | tee restic-password.txt >passphrase.txt
            swarmnet node update --label-add db=true host1
            swarmnet stack deploy -d --resolve-image never shop
            """);
        await AwaitAsync("swarmnet stack history shop", "deployed");
        await RunEachAsync("""
            swarmnet node update --label-add db=true host2
            swarmnet exec shop_db psql -U postgres -c 'create table orders as select generate_series(1, 100)'
            """);
        await RunEachAsync(BlocksOf("dead-host.md", "Before it happens")[0]);
    }

    private async Task RequireTunnelAsync()
    {
        using var terminal = Lab.StartInClient("env", $"HOME={Home}", "sh", "-c", "PATH=$HOME:$PATH; cd; exec script -qfc 'swarmnet ui' ui >/dev/null");
        await AwaitAsync("cat ui", "stays open");
        await RunAsync("""url=$(grep -om1 'http://[^#]*' ui); curl --noproxy '*' -fsm 30 "${url}signin.js" >/dev/null""");
        terminal.Kill(entireProcessTree: true);
    }
}
