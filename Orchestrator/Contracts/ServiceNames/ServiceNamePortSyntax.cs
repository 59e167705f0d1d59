using System.Globalization;

namespace Orchestrator.Contracts;

/// <summary><c>[NAME=]PORT[:TARGET][/PROTOCOL]</c>, as in flags and Compose files.</summary>
public static class ServiceNamePortSyntax
{
    /// <exception cref="FormatException">the text has another form</exception>
    public static ServiceNamePortDto Parse(string text)
    {
        var named = text.Split('=', 2);
        var parts = named[^1].Split('/', 2);
        var numbers = parts[0].Split(':', 2);
        var protocol = parts is [_, var word] ? word.ToLowerInvariant() : "tcp";
        if (named is ["", _] || protocol is not ("tcp" or "udp" or "sctp"))
            throw Invalid();
        return new ServiceNamePortDto
        {
            Name = named is [var name, _] ? name : null,
            Protocol = protocol,
            Port = Number(numbers[0]),
            TargetPort = Number(numbers[^1]),
        };

        uint Number(string digits) =>
            ushort.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0
                ? port
                : throw Invalid();

        FormatException Invalid() => new($"\"{text}\" is not [NAME=]PORT[:TARGET][/PROTOCOL] with ports from 1 to "
            + "65535: write it like 80:8080 or dns=53:5353/udp");
    }

    public static string Format(ServiceNamePortDto port) =>
        (string.IsNullOrEmpty(port.Name) ? "" : $"{port.Name}=")
        + (port.TargetPort == 0 || port.TargetPort == port.Port ? $"{port.Port}" : $"{port.Port}:{port.TargetPort}")
        + $"/{(string.IsNullOrEmpty(port.Protocol) ? "tcp" : port.Protocol)}";
}
