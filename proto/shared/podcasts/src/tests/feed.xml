<?xml version="1.0" encoding="UTF-8"?>
<rss version="2.0" xmlns:itunes="http://www.itunes.com/dtds/podcast-1.0.dtd" xmlns:psc="http://podlove.org/simple-chapters" xmlns:media="http://search.yahoo.com/mrss/" xmlns:podcast="https://podcastindex.org/namespace/1.0">
<channel>
  <title>Café &amp; Sky</title>
  <itunes:author>Zoë Ann</itunes:author>
  <itunes:image href="/cover.jpg"/>
  <itunes:explicit>yes</itunes:explicit>
  <item>
    <title>Moons</title>
    <pubDate>Mon, 05 Jan 2026 10:00:00 GMT</pubDate>
    <itunes:summary>Io and Europa</itunes:summary>
    <itunes:explicit>false</itunes:explicit>
    <enclosure url="moons.mp3" length="0"/>
    <podcast:chapters url="moons.json" type="application/json+chapters"/>
  </item>
  <item>
    <title>Comets</title>
    <guid>https://guid.example/?p=2</guid>
    <pubDate>Mon, 12 Jan 2026 10:00:00 GMT</pubDate>
    <description><![CDATA[<p>Ice &amp; <b>dust</b>: 1 < 2</p><script>alert(1)</script>Caf&eacute;<br>https://stars.example/more]]></description>
    <itunes:duration>12:30</itunes:duration>
    <media:content url="https://cdn.example/comets.jpg" medium="image"/>
    <enclosure url="https://cdn.example/comets.mp3?a=1&amp;b=2" type="audio/mpeg"/>
    <psc:chapters><psc:chapter start="0" title="Head"/><psc:chapter start="01:02.5" title="Tail"/></psc:chapters>
  </item>
  <item><title>A post without audio</title></item>
</channel>
</rss>
