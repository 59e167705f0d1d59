using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Orchestrator.Tests.Integration.Plugins;
using static Microsoft.Playwright.Assertions;

namespace Orchestrator.Tests.Integration.WebUi;

/// <summary>Performs every action of the web UI with each kind of credential. An offered action must succeed. The command
/// of any other must be refused, and the administrator then runs it, so that the next action finds the same cluster.
/// </summary>
[Category("Long")]
internal sealed class OfferedActionTests
{
    private const string Stack = "services: {web: {image: sleep, command: '999', network_mode: none, hostname: NAME, deploy: {replicas: 0}}}";

    private readonly HashSet<string> _seen = [];
    private readonly List<string> _tried = [];
    private DaemonProcess _daemon = null!;
    private IPage _page = null!;
    private string _address = "";
    private string _token = "";
    private int _offered;

    private string Upload => $"{_daemon.Scratch}/FILE";

    /// <remarks>A task on a process node needs a permission that only administrators and writable tokens have.</remarks>
    [TestCase("ui", 31)]
    [TestCase("ui --read-only", 0)]
    [TestCase("viewer", 0)]
    [TestCase("deployer", 17)]
    [TestCase("operator", 24)]
    [TestCase("admin", 41)]
    public async Task An_action_is_offered_exactly_if_it_is_accepted(string credential, int offered)
    {
        if (Programs.Find("restic") is null || !Environment.IsPrivilegedProcess)
            Assert.Ignore("needs restic and root");
        using var plugins = new SamplePlugins("require-limits");
        await using var browser = await PageBrowser.StartAsync();
        var listen = $"127.0.0.1:{ReservedPort.Next()}";
        await using var daemon = _daemon = await DaemonProcess.StartAsync(
            new DaemonSetup { Hostname = "host1", MoreArguments = ["--ui-addr", listen, "--plugin-dir", plugins.Folder] });
        await daemon.InitAsync();
        await File.WriteAllTextAsync(Upload, "first content");
        (_address, _offered) = ($"http://{listen}/", 0);
        _token = credential.StartsWith("ui", StringComparison.Ordinal)
            ? (await AdministerAsync($"{credential} --no-open")).Split("#token=")[1]
            : await AdministerAsync($"user create --token --role {credential} tester");
        _page = await browser.OpenAsync($"{_address}#token={_token}");
        await Expect(_page.GetByRole(AriaRole.Heading, new() { Name = "Map" })).ToBeVisibleAsync();
        _seen.Clear();
        _tried.Clear();

        await ChangeServicesAsync();
        await ChangeFilesAndVolumesAsync();
        await ChangeStacksAsync();
        await ChangeNodesAsync();
        await ChangeUsersAndPluginsAsync();

        Assert.That(_seen.Where(name => !_tried.Exists(tried => Regex.IsMatch(name, $"^{tried}$"))), Is.Empty, "untested actions");
        Assert.That(_offered, Is.EqualTo(offered));
        await browser.CloseAllAsync();
    }

    private async Task ChangeServicesAsync()
    {
        await AdministerAsync("service create -q --name web --update-monitor 1ms --rollback-monitor 1ms sleep 999");
        await AdministerAsync("service create -q --name idle --replicas 0 sleep 999");
        await AdministerAsync("service create -d --name job --mode replicated-job --replicas 0 true");
        await AdministerAsync("service create -d --name picky --constraint node.labels.room==4 sleep 999");
        await TryAsync("services/picky", "Copy", "Apply fix", "node update --label-add room=4 host1");
        await TryAsync("services/web", "1/1", "Scale", "service scale web=2", ("Tasks", "2"));
        await TryAsync("services/idle", "0/0", "Restart", "service update --force idle");
        await TryAsync("services/idle", "0/0", "Update image", "service update --image=/bin/sleep idle", ("Image", "/bin/sleep"));
        await TryAsync("services/idle", "0/0", "Roll back", "service rollback idle");
        await TryAsync("services/idle/history", "Revision 1", "Roll back to this revision", "service rollback --to=3 idle");
        await TryAsync("services/job", "completed", "Run", "service run job");
        foreach (var (button, command) in new[] { ("Continue update", "promote"), ("Abort update", "abort") })
        {
            await AdministerAsync($"service update -q --update-canary 1 --env-add STEP={command} web");
            await TryAsync("services/web", "Waiting for promotion", button, $"service {command} web");
        }
        await TryAsync("services/web", "2/2", "Remove", "service rm web", ("to confirm", "web"));
        await TryAsync("services/idle", "0/0", "Remove", "service rm idle", ("to confirm", "idle"));
    }

    private async Task ChangeFilesAndVolumesAsync()
    {
        foreach (var kind in (string[])["secret", "config"])
        {
            await TryAsync($"{kind}s", "There are no", $"Create a {kind}", $"{kind} create key FILE", ("Name", "key"), ("Content", "one"));
            await TryAsync($"{kind}s", "key", "Rotate key", $"{kind} update key FILE", ("Content", "two"));
            await TryAsync($"{kind}s", "key", "Remove", $"{kind} rm key", ("to confirm", "key"));
        }
        await AdministerAsync($"secret create restic {Upload}");
        await AdministerAsync("service create -q --name db --mount source=data,target=/mnt sleep 999");
        await AdministerAsync($"exec db cp {Upload} /mnt");
        await AdministerAsync($"volume backup --repository {_daemon.Scratch}/backups --password-secret restic --consistency live data");
        await TryAsync("volumes/data", "Last backup", "Back up now", "volume backup data");
        var snapshot = await AdministerAsync("volume snapshots -q data");
        await TryAsync(
            "volumes/data", snapshot, $"Restore snapshot {snapshot}", $"volume restore --snapshot={snapshot} data", ("to confirm", "data"));
        await AdministerAsync("network create -d overlay front");
        await TryAsync("networks", "front", "Remove", "network rm front", ("to confirm", "front"));
    }

    private async Task ChangeStacksAsync()
    {
        await File.WriteAllTextAsync(Upload, Stack.Replace("NAME", "one"));
        await AdministerAsync($"stack deploy -c {Upload} shop");
        await File.WriteAllTextAsync(Upload, Stack.Replace("NAME", "two"));
        await TryAsync("deploy", "Paste a Compose file", "Preview and deploy", "stack deploy --compose-file=FILE shop");
        await TryAsync("stacks/shop", "Revision 2", "Roll back to this revision", "stack rollback --to=1 shop");
        await TryAsync("stacks/shop", "Revision 3", "Remove", "stack rm shop", ("to confirm", "shop"));
    }

    private async Task ChangeNodesAsync()
    {
        await using var worker = await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "host2" });
        var join = (await AdministerAsync("join-token worker")).Split("swarmnet ")[^1].Split('\n')[0];
        (await worker.SwarmnetAsync([.. join.Split(' '), "--advertise-addr", "127.0.0.1"])).Succeeded();
        const string Node = "nodes/host2";
        await TryAsync(Node, "Joined", "Add a label", "node update --label-add=disk=ssd host2", ("Label", "disk=ssd"));
        await TryAsync(Node, "disk=ssd", "Remove the label disk", "node update --label-rm=disk host2");
        await TryAsync(Node, "Joined", "Pause", "node update --availability=pause host2");
        await TryAsync(Node, "paused", "Drain", "node drain host2");
        await TryAsync(Node, "drained", "Activate", "node update --availability=active host2");
        await TryAsync(Node, "worker", "Promote to manager", "node promote host2");
        await _daemon.WaitReachableAsync(2);
        await TryAsync(Node, "Joined", "Demote to worker", "node demote host2", ("to confirm", "host2"));
        await _daemon.WaitReachableAsync(1);
        await TryAsync(Node, "Joined", "Remove", "node rm --force host2", ("to confirm", "host2"));
    }

    private async Task ChangeUsersAndPluginsAsync()
    {
        await TryAsync("users", "Users", "Create a user", "user create --role=viewer:default --token dev", ("Name", "dev"), ("Credential", "token"));
        const string Dev = "users?filter=dev";
        await TryAsync(Dev, "expires", "Add a role", "user update --role-add=deployer:default dev", ("Role", "deployer"));
        await TryAsync(Dev, "expires", "Remove the role deployer.*", "user update --role-rm=deployer:default dev");
        var credential = JsonNode.Parse(await AdministerAsync("user inspect dev"))![0]!["Credentials"]![0]!["ID"];
        await TryAsync(Dev, "expires", "Revoke", $"user revoke dev {credential}", ("to confirm", "dev"));
        await TryAsync(Dev, "none", "Issue a credential", "user issue --token dev", ("Credential", "token"));
        await TryAsync(Dev, "expires", "Remove the user .*", "user rm dev", ("to confirm", "dev"));
        _tried.Add("Remove the role .*");

        const string Plugin = "plugins?plugin=require-limits";
        await TryAsync(Plugin, "disabled", "Enable", "plugin enable require-limits");
        await TryAsync(Plugin, "max-mib", "Settings", "plugin set require-limits max-mib=64", ("max-mib", "64"));
        await TryAsync(Plugin, "max-mib", "Unset", "plugin set require-limits --unset=max-mib");
        await TryAsync(Plugin, "max-mib", "Disable", "plugin disable require-limits");
    }

    /// <param name="loaded">a text that appears together with the button, unless the view is denied</param>
    /// <param name="name">a pattern for the button's name</param>
    private async Task TryAsync(string path, string loaded, string name, string command, params (string Label, string Value)[] fields)
    {
        await _page.GotoAsync(_address + path);
        var main = _page.GetByRole(AriaRole.Main);
        await Expect(main).ToContainTextAsync(new Regex($"No access|{Regex.Escape(loaded)}"));
        await Expect(main).Not.ToContainTextAsync(new Regex("Loading…|Reading the repository…"));
        _seen.UnionWith(await main.Locator("[aria-haspopup=dialog]").EvaluateAllAsync<string[]>("all => all.map(one => one.ariaLabel ?? one.textContent)"));
        _tried.Add(name);
        var button = main.GetByRole(AriaRole.Button, new() { NameRegex = new Regex($"^{name}$") });
        await TestContext.Out.WriteLineAsync($"{command}: {await button.CountAsync()} buttons");
        if (await button.CountAsync() == 0)
        {
            Assert.That(await SendAsync(command), Does.Match("lacks the permission|not available in the web UI|read-only"), command);
            await AdministerAsync(command.Replace("FILE", Upload));
            return;
        }
        _offered++;
        if (path == "deploy")
        {
            await _page.GetByLabel("Stack name").FillAsync("shop");
            await _page.GetByLabel("Compose file").FillAsync(await File.ReadAllTextAsync(Upload));
        }
        await (path == "networks" ? main.GetByRole(AriaRole.Row, new() { Name = loaded }).GetByRole(AriaRole.Button) : button.First).ClickAsync();
        foreach (var (label, value) in fields)
        {
            var field = _page.OpenDialog().Locator("label").Filter(new() { HasText = label }).First.Locator("input, select, textarea");
            await (await field.EvaluateAsync<bool>("field => 'options' in field") ? field.SelectOptionAsync(value) : field.FillAsync(value));
        }
        await Expect(_page.OpenDialog()).ToContainTextAsync(command.Replace("=FILE", "=compose.yaml"));
        await _page.ConfirmAsync();
    }

    private async Task<string> SendAsync(string command)
    {
        var response = await _page.APIRequest.PostAsync($"{_address}run", new()
        {
            Headers = new Dictionary<string, string> { ["Authorization"] = $"Bearer {_token}" },
            DataObject = new
            {
                Arguments = command.Split(' '),
                Files = new Dictionary<string, string> { ["FILE"] = Convert.ToBase64String(await File.ReadAllBytesAsync(Upload)) },
            },
        });
        var text = await response.TextAsync();
        Assert.That(text, Does.Not.Contain("\"ExitCode\":0"), command);
        return text;
    }

    private async Task<string> AdministerAsync(string command) => (await _daemon.SwarmnetAsync(command.Split(' '))).Succeeded();
}
