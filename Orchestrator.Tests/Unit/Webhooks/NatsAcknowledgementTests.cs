using System.Text;
using Orchestrator.Manager.Leader.Webhooks;

namespace Orchestrator.Tests.Unit.Webhooks;

public sealed class NatsAcknowledgementTests
{
    [TestCase("""{"stream":"E","seq":1}""", true, false)]
    [TestCase("""{"stream":"E","seq":1,"duplicate":true}""", true, false)]
    [TestCase("""{"error":{"code":400,"err_code":10054,"description":"too large"},"stream":"E","seq":0}""", false, false)]
    [TestCase("""{"error":{"code":503,"err_code":10077,"description":"full"},"stream":"E","seq":0}""", false, true)]
    [TestCase("""{"error":{"err_code":1e99,"description":"x"}}""", false, true)]
    [TestCase("""{"error":"x"}""", false, true)]
    [TestCase("""{"error":{}}""", false, true)]
    [TestCase("{}", false, true)]
    [TestCase("[]", false, true)]
    [TestCase("+OK", false, true)]
    [TestCase("", false, true)]
    public void Only_a_streams_acknowledgement_counts_as_delivery(string reply, bool isTaken, bool isOutage)
    {
        var answer = NatsPublisher.ReadAcknowledgement(Encoding.UTF8.GetBytes(reply));
        Assert.That((answer.IsAccepted, answer.IsOutage), Is.EqualTo((isTaken, isOutage)));
    }
}
