using System.Text;
using FsCheck.Fluent;
using Orchestrator.NodeAgent.Networks.DockerPlugin;

namespace Orchestrator.Tests.Unit.Networks;

public sealed class PluginRequestTests
{
    [TestCase("POST /a HTTP/1.1\r\nHost: x\r\ncontent-length: 4\r\n\r\nbody", "body")]
    [TestCase("POST /a HTTP/1.1\r\n\r\n", "")]
    [TestCase("POST /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nbo\r\n2;x=y\r\ndy\r\n0\r\n\r\n", "body")]
    [TestCase("POST /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\nTrailer: x\r\n\r\n", "")]
    public void A_request_is_parsed_only_when_complete(string text, string body)
    {
        var bytes = Encoding.ASCII.GetBytes(text);
        for (var length = 0; length < bytes.Length; length++)
            Assert.That(PluginRequest.Parse(bytes.AsSpan(0, length)), Is.Null, $"after {length} bytes");

        var request = PluginRequest.Parse(bytes)!;
        Assert.That(request.Path, Is.EqualTo("/a"));
        Assert.That(Encoding.ASCII.GetString(request.Body.Span), Is.EqualTo(body));
    }

    [TestCase("hello\r\n\r\n")]
    [TestCase("POST a HTTP/1.1\r\n\r\n")]
    [TestCase("POST /a HTTP/1.1\r\nContent-Length: -1\r\n\r\n")]
    [TestCase("POST /a HTTP/1.1\r\nContent-Length: 99999999999\r\n\r\n")]
    [TestCase("POST /a HTTP/1.1\r\nTransfer-Encoding: gzip\r\n\r\n")]
    [TestCase("POST /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n")]
    [TestCase("POST /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n7fffffff\r\n")]
    [TestCase("POST /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nabc\r\n")]
    public void A_malformed_plugin_request_is_rejected(string text) =>
        Assert.Throws<FormatException>(() => PluginRequest.Parse(Encoding.ASCII.GetBytes(text)));

    [Test]
    public void Any_bytes_are_a_request_or_the_beginning_of_one_or_refused() => Prop.ForAll<byte[]>(bytes =>
    {
        byte[] chunked = [.. "POST /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"u8, .. bytes];
        foreach (var received in new[] { bytes, chunked })
            try
            {
                PluginRequest.Parse(received);
            }
            catch (FormatException)
            {
            }
    }).CheckSeeded();
}
