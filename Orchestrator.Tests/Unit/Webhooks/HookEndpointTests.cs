using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Unit.Webhooks;

public sealed class HookEndpointTests
{
    private const string Secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";

    private ApiHost host = null!;

    [SetUp]
    public async Task StartAsync() => host = await ApiHost.StartManagerAsync();

    [TearDown]
    public async Task StopAsync() => await host.DisposeAsync();

    [Test]
    public async Task A_webhook_is_created_shown_without_its_secret_and_removed()
    {
        var made = await CreateAsync(""" "Name":"alarm","Url":"https://receiver.invalid/in","Events":["task.failed","service.*"] """);
        Assert.That(made.Status, Is.EqualTo(201), made.Body);
        var secret = (string)made.Json["Secret"]!;
        Assert.That(secret, Does.StartWith("whsec_"));
        var shown = await host.GetAsync("/hooks/alarm");
        Assert.That(shown.Json["Spec"]!.ToJsonString(), Is.EqualTo(
            """{"Name":"alarm","Url":"https://receiver.invalid/in","Events":["task.failed","service.*"]}"""));
        foreach (var path in new[] { "/hooks", "/hooks/alarm", "/hooks/alarm/deliveries", "/events?since=1&until=2&tasks=1" })
            Assert.That((await host.GetAsync(path)).Body, Does.Not.Contain(secret), path);
        Assert.That((await CreateAsync(""" "Name":"Alarm","Url":"https://receiver.invalid/in","Events":["*"] """)).Status, Is.EqualTo(409));
        Assert.That((await host.SendAsync("DELETE", "/hooks/alarm")).Status, Is.EqualTo(204));
        Assert.That((await host.GetAsync("/hooks/alarm")).Status, Is.EqualTo(404));
    }

    [Test]
    public async Task A_custom_signing_secret_is_not_returned()
    {
        var made = await CreateAsync($""" "Name":"alarm","Url":"https://receiver.invalid/in","Events":["*"],"Secret":"{Secret}" """);
        Assert.That(made.Status, Is.EqualTo(201), made.Body);
        Assert.That(made.Body, Does.Not.Contain("ecret"));
        Assert.That(host.State.EventWebhooks.Values.Single().Secret, Is.EqualTo(Secret));
    }

    [TestCase(""" "Name":"a b","Url":"https://receiver.invalid","Events":["*"] """, "name must be valid as a DNS name component")]
    [TestCase(""" "Name":"a","Events":["*"] """, "Url: expected a URL")]
    [TestCase(""" "Name":"a","Url":"ftp://receiver.invalid","Events":["*"] """, "Url: expected a URL")]
    [TestCase(""" "Name":"a","Url":"https://receiver.invalid:0","Events":["*"] """, "Url: expected a URL")]
    [TestCase(""" "Name":"a","Url":"https://ann:pass@receiver.invalid","Events":["*"] """, "Url: a username and password")]
    [TestCase(""" "Name":"a","Url":"http://127.0.0.1:1/","Events":["*"] """, "Url: 127.0.0.1 is a loopback address")]
    [TestCase(""" "Name":"a","Url":"http://[::1]:1/","Events":["*"] """, "Url: ::1 is a loopback address")]
    [TestCase(""" "Name":"a","Url":"https://receiver.invalid" """, "Events: at least one is required")]
    [TestCase(""" "Name":"a","Url":"https://receiver.invalid","Events":["task.faild"] """, "Events: 'task.faild'")]
    [TestCase(""" "Name":"a","Url":"https://receiver.invalid","Events":["*"],"Filters":["web"] """, "invalid filter 'web'")]
    [TestCase(""" "Name":"a","Url":"https://receiver.invalid","Events":["*"],"Filters":["x=1"] """, "Invalid filter 'x'")]
    [TestCase(""" "Name":"a","Url":"https://receiver.invalid","Events":["*"],"Secret":"short" """, "Secret: expected whsec_")]
    [TestCase(""" "Name":"a","Events":["*"],"Url":"nats://ann:pass@queue.test" """, "Url: credentials in the URL")]
    [TestCase(""" "Name":"a","Events":["*"],"Url":"nats://queue.test/events" """, "Url: a NATS server has no path")]
    [TestCase(""" "Name":"a","Events":["*"],"Url":"nats://queue.test," """, "Url: expected comma-separated servers")]
    [TestCase(""" "Name":"a","Events":["*"],"Url":"nats://" """, "Url: expected comma-separated servers")]
    [TestCase(""" "Name":"a","Events":["*"],"Url":"tls://a.test,nats://b.test" """, "Url: use either tls:// or nats://")]
    [TestCase(""" "Name":"a","Events":["*"],"Url":"nats://a.test,nats://127.0.0.1:1" """, "Url: 127.0.0.1 is a loopback address")]
    [TestCase(""" "Name":"a","Events":["*"],"Url":"nats://queue.test","Payload":"slack" """, "Payload: slack requires")]
    [TestCase(""" "Name":"a","Events":["*"],"Url":"nats://queue.test","Secret":"whsec_x" """, "Secret: events for NATS")]
    [TestCase(""" "Name":"a","Events":["*"],"Url":"nats://queue.test","Nats":{"Subject":"events.>"} """, "Nats.Subject: expected")]
    [TestCase(""" "Name":"a","Events":["*"],"Url":"nats://queue.test","Nats":{"User":"ann"} """, "Nats: a user and a password")]
    [TestCase(""" "Name":"a","Events":["*"],"Url":"nats://queue.test","Nats":{"Token":"t","User":"ann","Password":"p"} """, "Nats: set only one")]
    [TestCase(""" "Name":"a","Events":["*"],"Url":"nats://queue.test","Nats":{"Token":"a\nb"} """, "Nats: a token, user or password must be one line")]
    [TestCase(""" "Name":"a","Events":["*"],"Url":"nats://queue.test","Nats":{"Creds":"hello"} """, "Nats.Creds: expected")]
    [TestCase(""" "Name":"a","Events":["*"],"Url":"nats://queue.test","Nats":{"Creds":"-----BEGIN NATS USER JWT-----\na.b.c\n-----BEGIN USER NKEY SEED-----\nSUA"} """, "Nats.Creds: expected")]
    [TestCase(""" "Name":"a","Events":["*"],"Url":"nats://queue.test","Nats":{"CaCertificate":"hello"} """, "Nats.CaCertificate: expected")]
    [TestCase(""" "Name":"a","Events":["*"],"Url":"nats://queue.test","Nats":{"CaCertificate":"-----BEGIN PRIVATE KEY-----"} """, "Nats.CaCertificate: the file contains a private key")]
    [TestCase(""" "Name":"a","Events":["*"],"Url":"https://receiver.invalid","Nats":{} """, "Nats: these settings require")]
    [TestCase(""" "Name":"a","Events":["*"],"Url":"https://receiver.invalid","Payload":"xml" """, "Payload: expected cloudevents or slack")]
    [TestCase(""" "Name":"a","Events":["*"],"Url":"plugin://absent" """, "Url: 'absent' is not an enabled plugin")]
    public async Task An_invalid_webhook_is_rejected_with_a_reason(string members, string why)
    {
        var answer = await CreateAsync(members);
        Assert.That((answer.Status, answer.Message[..Math.Min(why.Length, answer.Message.Length)]), Is.EqualTo((400, why)));
        Assert.That(host.State.EventWebhooks, Is.Empty);
    }

    [TestCase("", 400, "specify either 'place'")]
    [TestCase("?place=1", 400, "place: '1' is not a valid event cursor")]
    [TestCase("?place=7777-0", 400, "event 7777-0 is no longer retained")]
    [TestCase("?from=7777-0", 400, "event 7777-0 is no longer retained")]
    public async Task Only_retained_events_can_be_redelivered(string arguments, int status, string why)
    {
        await CreateAsync(""" "Name":"alarm","Url":"https://receiver.invalid/in","Events":["*"] """);
        var answer = await host.PostAsync($"/hooks/alarm/redeliver{arguments}", "");
        Assert.That((answer.Status, answer.Message[..why.Length]), Is.EqualTo((status, why)));
    }

    [TestCase(""" "Url":"nats://a.test,nats://b.test:4223","Nats":{"User":"ann","Password":"hidden"} """,
        """{"Name":"a","Url":"nats://a.test,nats://b.test:4223","Events":["*"],"Nats":{"Subject":"swarmnet","User":"ann","Authentication":"password"}}""")]
    [TestCase(""" "Url":"tls://a.test","Nats":{"Subject":"prod.swarm","Token":"hidden"} """,
        """{"Name":"a","Url":"tls://a.test","Events":["*"],"Nats":{"Subject":"prod.swarm","Authentication":"token"}}""")]
    [TestCase(""" "Url":"https://chat.test/services/hidden","Payload":"slack" """,
        """{"Name":"a","Url":"https://chat.test/…","Events":["*"],"Payload":"slack"}""")]
    public async Task Credentials_are_not_shown(string members, string shown)
    {
        var made = await CreateAsync($""" "Name":"a","Events":["*"],{members} """);
        Assert.That(made.Status, Is.EqualTo(201), made.Body);
        Assert.That(made.Body, Does.Not.Contain("ecret"));
        Assert.That((await host.GetAsync("/hooks/a")).Json["Spec"]!.ToJsonString(), Is.EqualTo(JsonNode.Parse(shown)!.ToJsonString()));
        Assert.That((await host.GetAsync("/hooks")).Body, Does.Not.Contain("hidden"));
    }

    private Task<Answer> CreateAsync(string members) => host.PostAsync("/hooks/create", $"{{{members}}}");
}
