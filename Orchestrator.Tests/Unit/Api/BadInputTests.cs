using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Tests.Unit.Api;

/// <summary>Invalid requests get an error that explains the problem, and change nothing.</summary>
public sealed class BadInputTests
{
    private ApiHost host = null!;

    [OneTimeSetUp]
    public async Task StartAsync() => host = await ApiHost.StartManagerAsync();

    [OneTimeTearDown]
    public async Task StopAsync() => await host.DisposeAsync();

    [TearDown]
    public void Nothing_was_stored() => Assert.That(host.State.Services, Is.Empty);

    [TestCase("", 400, "invalid JSON: the request has no body")]
    [TestCase("null", 400, "the body must be an object, not null")]
    [TestCase("{bad", 400, "invalid JSON (line 1, byte 1)")]
    [TestCase("[]", 400, "invalid JSON: expected an object")]
    [TestCase("{} {}", 400, "invalid JSON (line 1, byte 3)")]
    [TestCase("\uFEFF{}\r\n", 400, "mismatched Runtime and *Spec fields")]
    [TestCase("\uFEFF", 400, "invalid JSON")]
    [TestCase("{}", 400, "mismatched Runtime and *Spec fields")]
    [TestCase("""{"Name":"a","Name":"b"}""", 400, "given twice")]
    [TestCase("""{"TaskTemplate":{"ContainerSpec":{"StopGracePeriod":"5s"}}}""", 400,
        "TaskTemplate.ContainerSpec.StopGracePeriod has a value of the wrong type")]
    [TestCase("""{"Mode":{"Replicated":{"Replicas":-1}}}""", 400, "Mode.Replicated.Replicas has a value of the wrong type")]
    [TestCase("""{"Mode":{"Replicated":{"Replicas":1.5}}}""", 400, "Mode.Replicated.Replicas has")]
    [TestCase("""{"TaskTemplate":{"ContainerSpec":{"TTY":"yes"}}}""", 400, "TaskTemplate.ContainerSpec.TTY has")]
    [TestCase("""{"Labels":{"a":1}}""", 400, "Labels.a has a value of the wrong type")]
    [TestCase("""{"Mode":{"Global":{},"Replicated":{}},"TaskTemplate":{"ContainerSpec":{"Image":"a"}}}""", 400,
        "must specify only one service mode")]
    public Task An_invalid_service_body_is_rejected(string body, int status, string message) =>
        RefusedAsync(body, status, message);

    [Test]
    public void A_body_in_another_encoding_is_rejected([Values("latin1", "utf-16")] string name)
    {
        var encoding = System.Text.Encoding.GetEncoding(name);
        byte[] body = [.. encoding.Preamble, .. encoding.GetBytes("""{"Labels":{"a":"Café"}}""")];
        Assert.That(() => RequestBody.Parse(new(body), Contracts.WireJson.Default.ServiceSpecDto),
            Throws.Exception.With.Message.EqualTo("invalid JSON: send the body as UTF-8"));
    }

    [TestCase("a b")]
    [TestCase("-a")]
    [TestCase("a-")]
    [TestCase("a.b")]
    [TestCase("ä")]
    [TestCase("1234567890123456789012345678901234567890123456789012345678901234")]
    public Task A_bad_name_is_refused(string name) =>
        RefusedAsync("{\"Name\":\"" + name + "\"," + """ "TaskTemplate":{"ContainerSpec":{"Image":"a"}}}""", 400,
            "name must be valid as a DNS name component");

    [TestCase(""" "UpdateConfig":{"FailureAction":"explode"} """, 400, "UpdateConfig.FailureAction: unknown value 'explode'")]
    [TestCase(""" "UpdateConfig":{"Order":"x"} """, 400, "UpdateConfig.Order: unknown value 'x'")]
    [TestCase(""" "UpdateConfig":{"Delay":-1} """, 400, "UpdateConfig.Delay: a duration cannot be negative")]
    [TestCase(""" "UpdateConfig":{"MaxFailureRatio":1.5} """, 400, "UpdateConfig.MaxFailureRatio")]
    [TestCase(""" "RollbackConfig":{"FailureAction":"rollback"} """, 400, "RollbackConfig.FailureAction")]
    [TestCase(""" "Mode":{"Replicated":{"Replicas":1000001}} """, 400, "1000001 is more than the limit of 1000000")]
    [TestCase(""" "Mode":{"ReplicatedJob":{"TotalCompletions":1000001}} """, 400, "1000001 is more than the limit of 1000000 tasks")]
    [TestCase(""" "Mode":{"ReplicatedJob":{}},"Labels":{"swarmnet.schedule":"* * *"} """, 400, "'* * *' is not a valid schedule")]
    [TestCase(""" "Mode":{"GlobalJob":{}},"Labels":{"swarmnet.schedule":"@daily","swarmnet.schedule.timezone":"Mars"} """, 400,
        "time zone 'Mars' is unknown to this manager")]
    [TestCase(""" "Mode":{"GlobalJob":{}},"Labels":{"swarmnet.schedule.concurrency":"no"} """, 400, "expected allow, forbid or replace")]
    [TestCase(""" "Mode":{"GlobalJob":{}},"Labels":{"swarmnet.schedule.missed":"no"} """, 400, "expected run or skip")]
    [TestCase(""" "Mode":{"GlobalJob":{}},"Labels":{"swarmnet.backoff-limit":"-1"} """, 400, "invalid value '-1': expected an integer from 0")]
    [TestCase(""" "Mode":{"GlobalJob":{}},"Labels":{"swarmnet.ttl-after-finished":"soon"} """, 400, "invalid value 'soon': expected a duration")]
    [TestCase(""" "Labels":{"swarmnet.schedule":"@daily"} """, 400, "label swarmnet.schedule: requires mode replicated-job or global-job")]
    [TestCase(""" "Networks":[{"Target":"n"}] """, 404, "network n not found")]
    [TestCase(""" "Labels":{"":"x"} """, 400, "Labels: a label has no name")]
    [TestCase(""" "Labels":{"a\u001b[31m":"x"} """, 400, "Labels: the name of a label contains a control character: 'a\\x1b[31m'")]
    [TestCase(""" "Labels":{"a\n":"x"} """, 400, "contains a control character: 'a\\x0a'")]
    [TestCase(""" "Labels":{"a":"\u001b]0;x"} """, 400, "Labels: the value of 'a' contains a control character")]
    [TestCase(""" "Labels":{"a":"\u0085"} """, 400, "contains a control character")]
    [TestCase(""" "EndpointSpec":{"Mode":"x"} """, 400, "EndpointSpec.Mode: unknown value 'x'")]
    [TestCase(""" "EndpointSpec":{"Ports":[{"PublishMode":"host"}]} """, 400, "TargetPort: must be a port")]
    [TestCase(""" "EndpointSpec":{"Ports":[{"TargetPort":80,"PublishMode":"hosts"}]} """, 400, "unknown value 'hosts'")]
    [TestCase(""" "EndpointSpec":{"Ports":[{"TargetPort":70000,"PublishMode":"host"}]} """, 400, "not 70000")]
    [TestCase(""" "EndpointSpec":{"Ports":[{"TargetPort":80,"Protocol":"icmp","PublishMode":"host"}]} """, 400, "'icmp'")]
    [TestCase(""" "EndpointSpec":{"Mode":"dnsrr","Ports":[{"TargetPort":80,"PublishMode":"ingress"}]} """, 400,
        "EndpointSpec: port published with ingress mode can't be used with dnsrr mode")]
    [TestCase(""" "EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":1,"PublishMode":"host"},"""
        + """{"TargetPort":81,"PublishedPort":1,"PublishMode":"host"}]} """, 400,
        "EndpointSpec: duplicate published ports provided")]
    [TestCase(""" "EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":9,"PublishedPortEnd":9,"PublishMode":"host"}]} """, 400,
        "EndpointSpec.Ports: 9-9 is not a valid port range")]
    [TestCase(""" "EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":9,"PublishedPortEnd":70000,"PublishMode":"host"}]} """, 400,
        "EndpointSpec.Ports: 9-70000 is not a valid port range")]
    [TestCase(""" "EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":8,"PublishedPortEnd":9,"PublishMode":"ingress"}]} """, 400,
        "EndpointSpec.Ports: port ranges and host IP addresses require mode=host")]
    [TestCase(""" "EndpointSpec":{"Ports":[{"TargetPort":80,"HostIP":"here","PublishMode":"host"}]} """, 400, "'here' is not an IP")]
    [TestCase(""" "EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":9,"HostIP":"10.0.0.1","PublishMode":"host"},"""
        + """{"TargetPort":81,"PublishedPort":9,"HostIP":"0.0.0.0","PublishMode":"host"}]} """, 400,
        "EndpointSpec: duplicate published ports provided")]
    [TestCase(""" "Labels":{"swarmnet.priority":"1001"} """, 400, "label swarmnet.priority: invalid value '1001': expected an integer from -1000 to 1000")]
    [TestCase(""" "Labels":{"swarmnet.balance":"least"} """, 400, "label swarmnet.balance: invalid value 'least': expected roundrobin or source")]
    [TestCase(""" "Labels":{"swarmnet.strategy":"best"} """, 400, "label swarmnet.strategy: invalid value 'best': expected spread, binpack, random or usage")]
    [TestCase(""" "Labels":{"swarmnet.preempt":"yes"} """, 400, "label swarmnet.preempt: invalid value 'yes': expected true or false")]
    [TestCase(""" "Labels":{"swarmnet.network-from":"a b"} """, 400, "label swarmnet.network-from: invalid value 'a b': expected a service name")]
    [TestCase(""" "Labels":{"swarmnet.volumes-from":"b:rx"} """, 400, "label swarmnet.volumes-from: invalid value 'b:rx': expected a comma-separated list")]
    [TestCase(""" "Labels":{"swarmnet.volumes-from":"b,b"} """, 400, "label swarmnet.volumes-from: invalid value 'b,b': expected each service only once")]
    [TestCase(""" "Labels":{"swarmnet.volumes-from":"a0,a1,a2,a3,a4,a5,a6,a7,a8,a9,b0,b1,b2,b3,b4,b5,b6"} """, 400, "at most 16 services")]
    [TestCase(""" "Labels":{"swarmnet.network-from":"b"},"EndpointSpec":{"Ports":[{"TargetPort":80,"PublishMode":"host"}]} """, 400,
        "a task that shares another task's network cannot have published ports of its own")]
    [TestCase(""" "Labels":{"swarmnet.network-from":"b"},"Networks":[{"Target":"n"}] """, 400,
        "a task that shares another task's network cannot have networks of its own")]
    public Task A_setting_of_the_service_is_refused(string member, int status, string message) =>
        RefusedAsync("{\"Name\":\"a\"," + member + ""","TaskTemplate":{"ContainerSpec":{"Image":"a"}}}""", status, message);

    [TestCase("\"Hostname\":\"h\"", "a hostname")]
    [TestCase("\"Hosts\":[\"10.0.0.1 b\"]", "extra hosts")]
    [TestCase("\"DNSConfig\":{\"Nameservers\":[\"10.0.0.1\"]}", "DNS settings")]
    public Task A_shared_network_allows_no_own_settings(string member, string own) => RefusedAsync(
        """{"Name":"a","TaskTemplate":{"ContainerSpec":{"Image":"a","Labels":{"swarmnet.network-from":"b"},""" + member + "}}}",
        400, $"a task that shares another task's network cannot have {own} of its own");

    [TestCase(""" "Resources":{"Limits":{"NanoCPUs":1}} """, 400, "invalid cpu value 1E-09: Must be at least 0.001")]
    [TestCase(""" "Resources":{"Limits":{"MemoryBytes":100}} """, 400, "invalid memory value 100: Must be at least 4MiB")]
    [TestCase(""" "Resources":{"Reservations":{"MemoryBytes":-4194304}} """, 400, "invalid memory value -4194304")]
    [TestCase(""" "Resources":{"Limits":{"Pids":-1}} """, 400, "invalid pids value -1")]
    [TestCase(""" "Resources":{"Reservations":{"GenericResources":[{}]}} """, 400, "each needs either")]
    [TestCase(""" "Resources":{"Reservations":{"GenericResources":[{"NamedResourceSpec":{"Kind":"GPU","Value":"u"}}]}} """,
        400, "by count, not by name")]
    [TestCase(""" "Resources":{"Reservations":{"GenericResources":[{"DiscreteResourceSpec":{"Kind":"GPU","Value":1}},"""
        + """{"DiscreteResourceSpec":{"Kind":"GPU","Value":1}}]}} """, 400, "'GPU' is requested twice")]
    [TestCase(""" "RestartPolicy":{"Condition":"always"} """, 400, "RestartPolicy.Condition: unknown value 'always'")]
    [TestCase(""" "RestartPolicy":{"Window":-5} """, 400, "RestartPolicy.Window: a duration cannot be negative")]
    [TestCase(""" "Placement":{"Constraints":["node.bogus"]} """, 400, "expected an operator")]
    [TestCase(""" "Placement":{"Constraints":["node.bogus==x"]} """, 400, "unknown key 'node.bogus'")]
    [TestCase(""" "Placement":{"Constraints":["node.hostname==a\u0000"]} """, 400, "NUL character")]
    [TestCase(""" "LogDriver":{"Name":"a\u0000"} """, 400, "LogDriver.Name: a value contains a NUL character")]
    [TestCase(""" "Placement":{"Constraints":[null]} """, 400, "expected a key")]
    [TestCase(""" "Placement":{"Preferences":[{}]} """, 400, "only Spread is supported")]
    [TestCase(""" "Placement":{"Preferences":[{"Spread":{"SpreadDescriptor":"node.zone"}}]} """, 400, "cannot spread over 'node.zone'")]
    [TestCase(""" "Placement":{"Preferences":[{"Spread":{"SpreadDescriptor":"node.labels.a==b"}}]} """, 400, "cannot spread")]
    [TestCase(""" "Runtime":"plugin" """, 501, "only the runtime 'container'")]
    [TestCase(""" "Networks":[{"Target":"n"}] """, 404, "network n not found")]
    [TestCase(""" "Networks":[{}] """, 400, "TaskTemplate.Networks.Target: '' is not a valid name")]
    [TestCase(""" "Networks":[{"Target":"ingress"}] """, 400, "cannot be explicitly attached to the ingress network")]
    [TestCase(""" "Networks":[{"Target":"host"},{"Target":"host"}] """, 400, "network host is specified twice")]
    [TestCase(""" "Networks":[{"Target":"host"},{"Target":"bridge"}] """, 400, "cannot be combined with other networks")]
    [TestCase(""" "Networks":[{"Target":"host","Aliases":["a b"]}] """, 400, "TaskTemplate.Networks.Aliases: 'a b' is not a valid alias")]
    [TestCase(""" "Networks":[{"Target":"host","Aliases":["a"]}] """, 400, "aliases require a cluster network")]
    [TestCase(""" "Networks":[{"Target":"host","DriverOpts":{"":"x"}}] """, 400, "TaskTemplate.Networks.DriverOpts: a label has no name")]
    public Task A_setting_of_the_task_is_refused(string member, int status, string message) =>
        RefusedAsync("""{"Name":"a","TaskTemplate":{"ContainerSpec":{"Image":"a"},""" + member + "}}", status, message);

    [TestCase(""" "Image":"" """, 400, "ContainerSpec: image reference must be provided")]
    [TestCase(""" "Image":"a b" """, 400, "image reference is not valid")]
    [TestCase(""" "Env":["=x"] """, 400, "ContainerSpec.Env: an entry has no name")]
    [TestCase(""" "Env":["A=\u0000"] """, 400, "NUL character")]
    [TestCase(""" "Args":["\u0000"] """, 400, "NUL character")]
    [TestCase(""" "Dir":"tmp" """, 400, "not an absolute path")]
    [TestCase(""" "StopSignal":"SIG TERM" """, 400, "is not a valid signal")]
    [TestCase(""" "StopGracePeriod":-1 """, 400, "StopGracePeriod: a duration cannot be negative")]
    [TestCase(""" "OomScoreAdj":1001 """, 400, "must be from -1000 to 1000")]
    [TestCase(""" "Hostname":"a b" """, 400, "is not a valid hostname")]
    [TestCase(""" "Hostname":"{{.Nope}}" """, 400, "ContainerSpec: hostname:")]
    [TestCase(""" "Env":["A={{.Task.Slot"] """, 400, "ContainerSpec: environment variable A:")]
    [TestCase(""" "Labels":{"swarmnet.affinities":"service==a"} """, 400, "expected a JSON array of strings")]
    [TestCase(""" "Labels":{"com.docker.swarm.affinities":"[1]"} """, 400, "expected a JSON array of strings")]
    [TestCase(""" "Labels":{"swarmnet.affinities":"[\"service=a\"]"} """, 400, "expected an operator")]
    [TestCase(""" "Labels":{"swarmnet.affinities":"[\"node.id==a\"]"} """, 400, "use it in a constraint")]
    [TestCase(""" "Env":["affinity:service==a @ zones("] """, 400, "unknown key 'zones('")]
    [TestCase(""" "Env":["constraint:node.bogus==a"] """, 400, "unknown key 'node.bogus'")]
    [TestCase(""" "Labels":{"swarmnet.affinities":"[\"\\ud800\"]"} """, 400, "expected a JSON array of strings")]
    [TestCase(""" "Hosts":["foo"] """, 400, "expected IP NAME")]
    [TestCase(""" "Hosts":["host-gateway"] """, 400, "expected IP NAME")]
    [TestCase(""" "DNSConfig":{"Nameservers":["x"]} """, 400, "'x' is not a valid IP address")]
    [TestCase(""" "Healthcheck":{"Test":["RUN"]} """, 400, "Healthcheck.Test: expected")]
    [TestCase(""" "Healthcheck":{"Interval":1000} """, 400, "cannot be shorter than 1 ms")]
    [TestCase(""" "Healthcheck":{"Retries":-1} """, 400, "Healthcheck.Retries")]
    [TestCase(""" "Ulimits":[{"Name":"nofile","Soft":5,"Hard":1}] """, 400, "must not be above")]
    [TestCase(""" "CapabilityAdd":[""] """, 400, "is not a valid name")]
    [TestCase(""" "Secrets":[{}] """, 400, "malformed secret reference: both ID and name are required")]
    [TestCase(""" "Configs":[{}] """, 400, "malformed config reference: both ID and name are required")]
    [TestCase(""" "Privileges":{"CredentialSpec":{"File":"a"} } """, 501, "ContainerSpec.Privileges")]
    [TestCase(""" "Isolation":"hyperv" """, 400, "ContainerSpec.Isolation")]
    [TestCase(""" "Mounts":[{"Type":"bind","Source":"/a"}] """, 400, "a mount has no Target")]
    [TestCase(""" "Mounts":[{"Target":"/a"}] """, 400, "ContainerSpec.Mounts.Type: unknown value ''")]
    [TestCase(""" "Mounts":[null] """, 400, "ContainerSpec.Mounts.Type: unknown value ''")]
    [TestCase(""" "Mounts":[{"Type":"npipe","Target":"/a"}] """, 501, "mounts of type npipe")]
    [TestCase(""" "Mounts":[{"Type":"bind","Target":"/a"}] """, 400, "needs a Source")]
    [TestCase(""" "Mounts":[{"Type":"bind","Source":"rel","Target":"/a"}] """, 400, "not an absolute path")]
    [TestCase(""" "Mounts":[{"Type":"bind","Source":"/a","Target":"/a","BindOptions":{"Propagation":"x"}}] """, 400,
        "unknown propagation 'x'")]
    [TestCase(""" "Mounts":[{"Type":"volume","Source":"/a","Target":"/a"}] """, 400, "use type bind")]
    [TestCase(""" "Mounts":[{"Type":"tmpfs","Source":"x","Target":"/a"}] """, 400, "a tmpfs has no Source")]
    [TestCase(""" "Mounts":[{"Type":"tmpfs","Target":"/x"},{"Type":"tmpfs","Target":"/x/"}] """, 400,
        "ContainerSpec: duplicate mount point: /x")]
    public Task A_setting_of_the_container_is_refused(string member, int status, string message) =>
        RefusedAsync("""{"Name":"a","TaskTemplate":{"ContainerSpec":{""" + member
            + (member.Contains("Image", StringComparison.Ordinal) ? "}}}" : ""","Image":"a"}}}"""), status, message);

    [Test]
    public async Task A_body_above_the_limit_is_refused_with_the_limit()
    {
        var answer = await host.PostAsync("/services/create", $$"""{"Name":"{{new string('a', RequestBody.Limit)}}"}""");
        Assert.That(answer.Status, Is.EqualTo(413));
        Assert.That(answer.Message, Does.Contain($"{RequestBody.Limit} bytes"));
    }

    [Test]
    public async Task Labels_above_the_limit_are_refused()
    {
        var answer = await host.PostAsync("/services/create", $$$"""
            {"Name":"a","Labels":{"k":"{{{new string('a', 300_000)}}}"},"TaskTemplate":{"ContainerSpec":{"Image":"a"} } }
            """);
        Assert.That(answer.Status, Is.EqualTo(400));
        Assert.That(answer.Message, Does.Match(@"labels total \d+ bytes, which exceeds the limit"));
    }

    [TestCase("/nodes?filters={\"bogus\":{\"1\":true}}", 400, "Invalid filter 'bogus'")]
    [TestCase("/services?filters={\"bogus\":{\"1\":true}}", 400, "Invalid filter 'bogus'")]
    [TestCase("/tasks?filters={\"bogus\":[\"1\"]}", 400, "Invalid filter 'bogus'")]
    [TestCase("/tasks?filters=notjson", 400, "invalid filters")]
    [TestCase("/tasks?filters=[1]", 400, "invalid filters")]
    [TestCase("/tasks?filters={\"service\":{\"nosuch\":true}}", 404, "service nosuch not found")]
    [TestCase("/tasks?filters={\"node\":{\"nosuch\":true}}", 404, "node nosuch not found")]
    [TestCase("/tasks?filters={\"desired-state\":{\"x\":true}}", 400, "Invalid filter 'desired-state=x'")]
    [TestCase("/services/nosuch", 404, "service nosuch not found")]
    [TestCase("/tasks/nosuch", 404, "task nosuch not found")]
    [TestCase("/nodes/nosuch", 404, "node nosuch not found")]
    [TestCase("/v1.99/info", 400, "client version 1.99 is too new. Maximum supported API version is 1.50")]
    [TestCase("/v1.11/info", 400, "client version 1.11 is too old. Minimum supported API version is 1.24, "
        + "please upgrade your client to a newer version")]
    [TestCase("/nosuchroute", 404, "page not found")]
    [TestCase("/v1.41/nosuchroute", 404, "page not found")]
    public async Task An_invalid_GET_request_is_rejected(string path, int status, string message)
    {
        var answer = await host.GetAsync(path);
        Check(answer, status, message);
    }

    [Test]
    public async Task A_wrong_method_is_not_found() =>
        Check(await host.SendAsync("PUT", "/v1.41/services/create"), 404, "page not found");

    private async Task RefusedAsync(string body, int status, string message) =>
        Check(await host.PostAsync("/v1.50/services/create", body), status, message);

    private static void Check(Answer answer, int status, string message)
    {
        Assert.That(answer.Status, Is.EqualTo(status), answer.Body);
        Assert.That(answer.Message, Does.Contain(message));
        Assert.That(answer.ContentType, Is.EqualTo("application/json"));
    }
}
