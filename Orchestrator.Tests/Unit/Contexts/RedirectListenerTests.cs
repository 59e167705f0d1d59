using System.Net;
using System.Net.Sockets;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Contexts;

namespace Orchestrator.Tests.Unit.Contexts;

public sealed class RedirectListenerTests
{
    [Test]
    public async Task Only_the_callback_with_the_state_ends_the_wait()
    {
        using var browser = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var spare = new TcpClient();
        Task<HttpResponseMessage> last;
        await using (var listener = await RedirectListener.StartAsync(0, default))
        {
            var url = listener.Url;
            Assert.That(url, Does.Match(@"^http://127\.0\.0\.1:\d+/callback$"));
            Assert.That((await browser.GetAsync(url)).StatusCode, Is.EqualTo(HttpStatusCode.NotFound));
            var redirect = listener.ReceiveAsync("s", default);
            await spare.ConnectAsync(IPAddress.Loopback, new Uri(url).Port);
            foreach (var other in (string[])[url, $"{url}?state=x", $"{url}/x?state=s"])
                Assert.That((await browser.GetAsync(other)).StatusCode, Is.EqualTo(HttpStatusCode.NotFound), other);
            Assert.That((await browser.PostAsync($"{url}?state=s", null)).StatusCode, Is.EqualTo(HttpStatusCode.NotFound));
            Assert.That(redirect.IsCompleted, Is.False);

            var padding = new string('c', 40_000);
            last = browser.GetAsync($"{url}?state=s&code=a%2Fb+{padding}");
            Assert.That((await redirect)["code"], Is.EqualTo($"a/b {padding}"));
        }

        using var response = await last;
        Assert.That((response.StatusCode, response.Headers.CacheControl!.NoStore), Is.EqualTo((HttpStatusCode.OK, true)));
        Assert.That(await response.Content.ReadAsStringAsync(), Does.StartWith("You can close this tab"));
    }

    [Test]
    public async Task A_port_in_use_is_reported()
    {
        await using var first = await RedirectListener.StartAsync(0, default);
        var port = new Uri(first.Url).Port;
        await Assert.ThatAsync(() => RedirectListener.StartAsync(port, default),
            Throws.TypeOf<CliException>().With.Message.StartsWith($"cannot listen on 127.0.0.1:{port}: Address already in use"));
    }
}
